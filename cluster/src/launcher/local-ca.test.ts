import { X509Certificate } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { trustCaFile, trustedCaFile } from '../config/tls-client.ts'
import { certificateHosts, ensureCertificates, scheduleRenewal } from './local-ca.ts'

const hosts = certificateHosts('127.0.0.1', [])
const names = ['ca.crt', 'ca.key', 'node.crt', 'node.key']
const dayMs = 86_400_000
let data = ''
let before: string[] = []
const path = (name: string) => join(data, 'tls', name)
const read = (name: string) => readFileSync(path(name), 'utf8')
const changed = () => names.filter((name, at) => read(name) !== before[at])

beforeEach(async () => {
  data = mkdtempSync(join(tmpdir(), 'synod-ca-'))
  await ensureCertificates(data, hosts)
  before = names.map(read)
  vi.useFakeTimers({ toFake: ['Date', 'setInterval', 'clearInterval'] })
})
afterEach(() => {
  vi.useRealTimers()
  trustCaFile(undefined)
  rmSync(data, { recursive: true })
})

test('the files are private, and a second start keeps them', async () => {
  await ensureCertificates(data, hosts)
  expect(changed()).toEqual([])
  for (const name of names) expect(statSync(path(name)).mode & 0o777).toBe(0o600)
})

test('an unusable CA is rejected, and replaced only once it is deleted', async () => {
  writeFileSync(path('ca.key'), read('node.key'))
  await expect(ensureCertificates(data, hosts)).rejects.toThrow(/ca\.key \(they do not match/)
  expect(changed()).toEqual(['ca.key'])
  rmSync(path('ca.crt'))
  await ensureCertificates(data, hosts)
  expect(changed()).toEqual(['ca.crt', 'ca.key', 'node.crt'])
})

test('a new host name is added to the certificate', async () => {
  await ensureCertificates(data, certificateHosts('127.0.0.1', ['db.test']))
  expect(changed()).toEqual(['node.crt'])
  expect(new X509Certificate(read('node.crt')).checkHost('db.test')).toBe('db.test')
})

test('a running launcher renews the certificate before it expires', async () => {
  vi.setSystemTime(Date.now() + 280 * dayMs)
  onTestFinished(scheduleRenewal(data, hosts))
  vi.advanceTimersToNextTimer()
  await expect.poll(trustedCaFile).toBe(path('ca.crt'))
  expect(changed()).toEqual(['node.crt'])
})

test('copies of the CA certificate still work after its renewal', async () => {
  const copy = new X509Certificate(read('ca.crt'))
  vi.setSystemTime(Date.now() + 3_600 * dayMs)
  await ensureCertificates(data, hosts)
  expect(changed()).toEqual(['ca.crt', 'node.crt'])
  const renewed = new X509Certificate(read('node.crt'))
  expect([renewed.checkIssued(copy), renewed.verify(copy.publicKey)]).toEqual([true, true])
})
