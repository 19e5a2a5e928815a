import { defineConfig } from '@playwright/test'

export default defineConfig({
  testMatch: '*.e2e.ts',
  timeout: 120_000,
  expect: { timeout: 30_000 },
  // Set CHROMIUM to the path of an installed browser, or run `npx playwright install chromium`.
  use: { launchOptions: process.env.CHROMIUM ? { executablePath: process.env.CHROMIUM } : {} },
})
