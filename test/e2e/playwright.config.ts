import { join } from 'node:path'
import { defineConfig } from '@playwright/test'
import { pollTimeoutMs, testTimeoutMs } from '../timeouts.ts'
import { ensureChromium } from './chromium.ts'

export default defineConfig({
  testDir: import.meta.dirname,
  testMatch: '*.test.ts',
  /** Of tests that fail: what the browser did, step by step (`playwright show-trace FILE`), and pictures. */
  outputDir: join(import.meta.dirname, 'failures'),
  timeout: testTimeoutMs,
  expect: { timeout: pollTimeoutMs },
  // Each worker has a cluster of its own.
  workers: 2,
  forbidOnly: true,
  reporter: 'list',
  use: {
    viewport: { width: 1280, height: 800 },
    trace: 'retain-on-failure',
    screenshot: 'only-on-failure',
    launchOptions: {
      executablePath: await ensureChromium(),
      args: [
        '--disable-gpu',
        '--disable-background-networking',
        '--disable-component-update',
        '--disable-sync',
      ],
    },
  },
})
