import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { encodeBackup } from './encode.ts'
import { labelIn } from './encryption.ts'
import { readBackup, writeBackup } from './file.ts'
import { type Begin, encodeFrame } from './format.ts'

const identity = await generateX25519Identity()
const recipient = await identityToRecipient(identity)
const encryption = { recipients: [recipient] }
let folder: string
let file: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-encryption-'))
  file = join(folder, 'shop.synod')
})
afterEach(() => rmSync(folder, { recursive: true }))

async function* backup(fields: Partial<Begin> = {}, isComplete = true): AsyncGenerator<Uint8Array> {
  const map = { epoch: 1, keyspaces: {}, groups: {} }
  yield encodeFrame({
    type: 'begin',
    format: 1,
    id: 'confidential',
    cluster: 'shop',
    madeMs: 0,
    level: 4,
    map,
    ...fields,
  })
  yield encodeFrame({ type: 'blocks', group: 'kv.0', blocks: Buffer.alloc(200_000) })
  if (isComplete) yield encodeFrame({ type: 'end', groups: [] })
}
const read = (key: string | undefined) => readBackup(file, undefined, undefined, { identity: key })

test('[BU90] a reader tells a missing key from a wrong key and from corruption', async () => {
  await writeBackup(file, backup(), { encryption })
  await expect(read(undefined)).rejects.toThrow('is encrypted: give its private key')
  await expect(read(await generateX25519Identity())).rejects.toThrow('encrypted for other recipients')
  await expect(read(identity.slice(0, -1))).rejects.toThrow(/^the identity has a mistyped or incomplete key/)
  const bytes = readFileSync(file)
  for (const damaged of [
    bytes.subarray(0, -1),
    bytes.subarray(0, 60),
    Buffer.from(bytes).fill(0, 150_000, 150_016),
  ]) {
    writeFileSync(file, damaged)
    await expect(read(identity)).rejects.toThrow('is corrupt or truncated')
  }
})

test('[BU90] identity files may have comments, several keys, CRLF, a BOM or UTF-16', async () => {
  await writeBackup(file, backup(), { encryption })
  const text = `\ufeff# public key: ${recipient}\r\n${await generateX25519Identity()}\r\n\r\n ${identity} `
  const key = join(folder, 'key.txt')
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ]) {
    writeFileSync(key, bytes)
    expect((await read(key)).begin.id).toBe('confidential')
  }
  writeFileSync(key, recipient)
  await expect(read(key)).rejects.toThrow('has only a public key')
})

test('[BU160] a manual backup goes to a bucket unencrypted only with consent', async () => {
  const target = 's3://bucket/copy.synod'
  await expect(encodeBackup(backup(), {}, target)).rejects.toThrow('add --no-encryption')
  expect(await encodeBackup(backup(), { encryption: false }, target)).toMatchObject({ isEncrypted: false })
  expect(await encodeBackup(backup({ recipients: [recipient] }), {}, target)).toMatchObject({
    isEncrypted: true,
  })
})

test('[BU91] a bad recipient, a missing one or an incomplete source leaves no file', async () => {
  const mistyped = recipient.slice(0, -1) + (recipient.endsWith('q') ? 'p' : 'q')
  await expect(
    writeBackup(file, backup(), { encryption: { recipients: [recipient, mistyped] } }),
  ).rejects.toThrow('is mistyped')
  await expect(writeBackup(file, backup(), { encryption: { recipients: '' } })).rejects.toThrow(
    'needs a recipient',
  )
  await expect(writeBackup(`${file}.age`, backup())).rejects.toThrow('would not be encrypted')
  await expect(writeBackup(file, backup({}, false), { encryption })).rejects.toThrow('is truncated')
  expect(readdirSync(folder)).toEqual([])
})

test('[BU92] the label of a scheduled backup has only what nodes need', async () => {
  const security = { tls: true, requireToken: true, accessToken: true, tokenNames: ['ci'] }
  await writeBackup(file, backup({ sequence: 1, security }), { encryption })
  expect(labelIn(readFileSync(file))).toEqual({
    cluster: 'shop',
    madeMs: 0,
    level: 4,
    sequence: 1,
    recipients: [recipient],
    map: {},
    layout: expect.stringMatching(/^\w{64}$/),
  })
})

test('[BU93] a manual backup is encrypted like those of its node, unless that is turned off', async () => {
  await writeBackup(file, backup(encryption))
  expect(readFileSync(file).includes('confidential')).toBe(false)
  await writeBackup(file, backup(encryption), { encryption: false })
  expect(readFileSync(file).includes('confidential')).toBe(true)
})

test('[BU90] an unreadable age file among plain backups causes only a warning', async () => {
  await writeBackup(file, backup())
  await writeBackup(join(folder, 'offsite.synod.age'), backup(), { encryption })
  expect(await readBackup(folder)).toMatchObject({ file, warnings: [expect.stringContaining('skipped')] })
})
