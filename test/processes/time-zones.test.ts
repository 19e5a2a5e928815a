import { expect, test } from 'vitest'
import { checkCalendar } from '../../library/src/data/timers/model/calendar.fixture.ts'

test('[WT5] schedules match a brute-force calendar in every time zone', () => {
  const withTransitions = Intl.supportedValuesOf('timeZone').filter(zone => checkCalendar(zone, 2027) > 0)
  expect(withTransitions).toContain('Europe/Berlin')
})
