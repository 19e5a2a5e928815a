/** Folders that are too old for a rolling upgrade. They open once all members run the current code. */
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { release } from '../../cluster/src/config/release.ts'
import { cli } from '../processes/cluster.fixture.ts'
import { opened } from './archives.fixture.ts'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import { type ConfirmedByOffice, noKeepAlive } from './confirmed.ts'
import { expectPurchased, purchase, stateOf } from './office.fixture.ts'
import { Offices, officeOf, officeToday } from './offices.ts'
import { checkOut, previous, releases } from './released.ts'

const archive = 'd7cd9f5c-office.tar.br'

/** The checksum of each file, except for the log, the recordings and the lock, which hold no data. */
function contentsOf(folder: string): Record<string, number> {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    name => !/\.rec$|^node\.(log|lock)$/.test(name) && statSync(join(folder, name)).isFile(),
  )
  return Object.fromEntries(files.map(name => [name, crc32(readFileSync(join(folder, name)))]))
}

/** Waits until n1 is not ready for this reason, and names both remedies. */
async function expectWaiting(offices: Offices, reason: string): Promise<void> {
  const readiness = async (): Promise<string> => {
    const response = await fetch(`${offices.url(0)}/_synod/readyz`, { headers: noKeepAlive })
    return `${response.status} ${await response.text()}`
  }
  const remedies = `Start all members with ${release}, or this one with its previous release.*empty data folder`
  await expect.poll(readiness).toMatch(new RegExp(`^503 .*stays unchanged.*${reason}.*${remedies}`, 's'))
}

test.each(['d7cd9f5c', 'b9e0fc3f'] as const)(
  '[LV14, LV15, LV16] a member changes no folder of %s until all members run the current code',
  async commit => {
    const source = await checkOut(commit)
    onTestFinished(() => rmSync(source, { recursive: true }))
    const released = officeOf(
      source,
      officeToday,
      pathToFileURL(join(source, 'cluster/src/app/index.ts')).href,
    )
    // 0.7.0 writes a folder of its own, because it would keep the cluster version of the archive.
    const data = commit === 'b9e0fc3f' ? join(source, 'data') : (await opened(archive)).data
    let program = released
    const offices = new Offices(() => program, data)
    onTestFinished(() => offices.stop('SIGKILL'))
    let credit = 0
    const expectDeposit = async (member: number): Promise<void> => {
      await offices.call(member, '/add', { key: 'zoe', amount: 1 })
      expect(await stateOf(offices, '/accounts', 'zoe')).toMatchObject({ credit: ++credit })
    }
    await offices.start()
    await expectClusterVersion(offices, releases[commit].clusterVersion)
    await expectDeposit(0)

    // A mistaken rolling restart.
    await offices.stop('SIGKILL', 'n1')
    const before = contentsOf(join(data, 'n1'))
    program = officeToday
    await offices.launch('n1')
    await expectWaiting(offices, 'n2 .*n3 ')
    const confirmation = await cli('upgrade', '--confirm', '--url', `${offices.url(0)}/_synod`)
    expect([confirmation.code, confirmation.stdout + confirmation.stderr]).toEqual([
      1,
      expect.stringMatching(/start (them|all members) with/i),
    ])
    await offices.call(1, '/add', { key: 'zoe', amount: 1 })
    credit++
    await offices.stop('SIGKILL', 'n2', 'n3')
    await expectWaiting(offices, 'n3 is unreachable')
    await offices.stop('SIGTERM')
    expect(contentsOf(join(data, 'n1'))).toEqual(before)

    // Without n3, each commit needs the folder of n1.
    program = released
    await offices.start()
    await offices.stop('SIGKILL', 'n3')
    await expectDeposit(0)
    await offices.stop('SIGKILL')

    program = officeToday
    await offices.start()
    await expectClusterVersion(offices, previous.clusterVersion)
    await expectDeposit(2)
    await finalize(offices)
    await expectDeposit(1)
    await offices.verified()
  },
)

test('[LV16] an empty member takes the place of a lost one, and the data opens whole', async () => {
  const { data, confirmed } = await opened<ConfirmedByOffice>(archive)
  rmSync(join(data, 'n3'), { recursive: true })
  const before = contentsOf(join(data, 'n1'))
  const offices = new Offices(() => officeToday, data)
  onTestFinished(() => offices.stop('SIGKILL'))
  await offices.launch('n1', 'n2')
  await expectWaiting(offices, 'n3 is unreachable')
  expect(contentsOf(join(data, 'n1'))).toEqual(before)

  await offices.start('n3')
  expect(await offices.call(2, '/accounts')).toEqual(expect.arrayContaining([...confirmed.accounts]))
  await offices.call(0, '/buy', purchase)
  await expectPurchased(offices)
  await offices.verified()
})
