/** The user agent of the dashboard's own reads. */
export const dashboardClient = 'synod-dashboard'
