import { expect, onTestFinished, test } from 'vitest'
import { loadTickets } from './tickets.ts'

test('[AG1] a daily report equals that of PostgreSQL, across changes of daylight saving time', {
  timeout: 300_000,
}, async () => {
  // A ticket every 21 minutes, so that an error of half an hour moves one to another day.
  const tickets = await loadTickets([25_000])
  onTestFinished(tickets.stop)
  for (const timeZone of [
    'UTC',
    'Europe/Berlin',
    'America/Santiago',
    'Australia/Lord_Howe',
    'Asia/Kathmandu',
  ]) {
    const expected = await tickets.postgres('25000', timeZone)
    expect(expected.length).toBeGreaterThanOrEqual(3 * 365)
    expect(await tickets.synod('25000', timeZone), timeZone).toEqual(expected)
  }
})
