import type { LinkStatus } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { checksBeforeWarning, type Outage, tellNews } from './link-watch.ts'

test('[ND93] the reason of a lasting outage is logged once, and again after the link was up or when the reason changes', () => {
  const told = new Map<string, Outage>()
  const said: unknown[] = []
  const see = (state: LinkStatus['state'], lastClose?: string, checks = checksBeforeWarning) => {
    const link = { peer: 'n2', state, lastClose } as unknown as LinkStatus
    for (let check = 0; check < checks; check++)
      tellNews([link], told, (_level, _message, fields) => said.push(fields?.why))
  }
  see('down', 'restarting', checksBeforeWarning - 1)
  see('connected')
  see('connecting')
  see('down', 'refused')
  see('connecting', 'refused')
  see('down', 'wrong secret')
  see('connected', 'wrong secret')
  see('down', 'wrong secret')
  expect(said).toEqual(['refused', 'wrong secret', 'wrong secret'])
})
