/** Causes each storage error, and follows its message. ../remedies/messages.test.ts checks that none is left out. */
import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { createData, missingIds } from '../../library/src/hosts/join/salvage.fixture.ts'
import { cases } from '../remedies/cases.fixture.ts'
import { type Remedy, remedies } from '../remedies/remedies.fixture.ts'
import { memberNames, Site } from '../remedies/site.fixture.ts'

let template: string
let port: number

beforeAll(async () => {
  template = mkdtempSync(`${tmpdir()}/synod-remedies-`)
  port = await freeBasePort()
  await createData(template, missingIds)
  return () => rmSync(template, { recursive: true })
})

async function createMembers(): Promise<void> {
  const site = new Site(template, port, true)
  await site.startMembers(site.path('own.synod')).finally(() => site.stop())
  for (const name of memberNames) renameSync(site.path(name), `${template}/${name}`)
}

for (const { says, isMember = false, provoke, remedies: phrases } of cases) {
  test.each(phrases)(
    `${isMember ? 'a member' : 'a single process'}: "${says[0]}", then "%s"`,
    async phrase => {
      if (isMember && !existsSync(`${template}/n1`)) await createMembers()
      const site = new Site(template, port, isMember)
      onTestFinished(async () => {
        vi.restoreAllMocks()
        await site.stop()
        rmSync(site.folder, { recursive: true })
      })
      const message = await Promise.resolve(site).then(provoke).then(String, String)
      for (const part of [...says, phrase]) expect(message).toContain(part)
      await site.stop()
      await (remedies[phrase] as Remedy)(site, message)
    },
  )
}
