/** What a user does on the auction's page. */
import { type Browser, expect, type Locator, type Page } from '@playwright/test'

/** Each user has a browser context, whose `User-Agent` is the user's name. */
export async function signUp(browser: Browser, url: string, user: string): Promise<Page> {
  const page = await (await browser.newContext({ userAgent: user })).newPage()
  page.on('pageerror', error => expect.soft(error).toBeUndefined())
  await page.goto(url)
  await page.getByLabel('Name').fill(user)
  await submitCredentials(page, user, 'Sign up')
  return page
}

/** Signs out, and then signs in to an existing account. */
export async function changeUser(page: Page, user: string): Promise<void> {
  await page.getByRole('button', { name: 'Sign out' }).click()
  await signIn(page, user)
}

export async function signIn(page: Page, user: string): Promise<void> {
  await page.getByLabel('I have an account').check()
  await submitCredentials(page, user, 'Sign in')
}

async function submitCredentials(page: Page, user: string, button: string): Promise<void> {
  await page.getByLabel('Email').fill(`${user}@example.com`)
  await page.getByLabel('Password').fill(`the password of ${user}`)
  await page.getByRole('button', { name: button }).click()
  await expect(page.getByRole('status')).toHaveText('Live')
}

export async function offer(page: Page, title: string, minutes = 60): Promise<void> {
  await page.getByLabel('Title').fill(title)
  await page.getByLabel('Minutes').fill(String(minutes))
  await page.getByRole('button', { name: 'Offer' }).click()
  await expect(page.getByLabel('Title')).toBeEmpty()
}

export const firstLot = (page: Page): Locator => page.getByRole('listitem').first()

/** Does not wait for the response. */
export async function bid(page: Page, amount: number): Promise<void> {
  await firstLot(page).getByLabel('Your bid').fill(String(amount))
  await firstLot(page).getByRole('button').click()
}

export async function expectStale(page: Page): Promise<void> {
  await expect(page.getByRole('status')).toHaveText('Prices may be out of date')
}
