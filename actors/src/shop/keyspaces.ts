export const ordersKeyspace = 'orders'
export const stockKeyspace = 'stock'
export const paymentKeyspace = 'payment'
export const shopKeyspaces: readonly string[] = [ordersKeyspace, stockKeyspace, paymentKeyspace]
