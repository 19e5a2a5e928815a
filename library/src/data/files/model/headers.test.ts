import { parse } from 'content-disposition'
import { expect, test } from 'vitest'
import { downloadOf, mediaTypeOf } from './headers.ts'

const file = { id: 'id', name: 'a.png', type: 'image/png', size: 100 }
const get = (headers: Record<string, string> = {}, method = 'GET') =>
  new Request('http://localhost/', { method, headers })

test.each([
  ['Image/PNG', 'image/png'],
  [' audio/webm; codecs=opus', 'audio/webm'],
  ['video/mp4', 'video/mp4'],
  ['text/html', undefined],
  ['IMAGE/SVG+XML', undefined],
  ['application/pdf', undefined],
  ['text/javascript', undefined],
  ['image/png, text/html', undefined],
  ['text/html; x=image/png', undefined],
  ['image/png\r\nx: y', undefined],
  ['', undefined],
])('[FL9] the type %j is inline as %s', (declared, inline) => {
  expect(downloadOf({ ...file, type: mediaTypeOf(declared) }, get()).headers).toMatchObject({
    'content-type': inline ?? 'application/octet-stream',
    'content-disposition': `${inline ? 'inline' : 'attachment'}; filename=a.png`,
  })
})

test('[FL9] every response has the headers that keep it from running', () => {
  const downloads = [
    downloadOf(undefined, get()),
    ...[{}, { range: 'bytes=0-1' }, { range: 'bytes=100-' }, { 'if-none-match': '*' }].map(headers =>
      downloadOf(file, get(headers)),
    ),
  ]
  expect(downloads.map(({ status }) => status)).toEqual([404, 200, 206, 416, 304])
  for (const { headers } of downloads)
    expect(headers).toMatchObject({
      'x-content-type-options': 'nosniff',
      'content-security-policy': 'sandbox',
      'cache-control': 'private, no-cache',
    })
})

test.each([
  ['say "hi"; x=1.txt', 'say "hi"; x=1.txt'],
  ['a\r\nset-cookie: b\0', 'a__set-cookie: b_'],
  ['../..\\a', '.._.._a'],
  ['報告 é 🙂 100%41.pdf', '報告 é 🙂 100%41.pdf'],
  ['\ud800', '\ufffd'],
  ['', undefined],
])('[FL9] the name %j is saved as %j', (name, saved) => {
  const header = new Headers(downloadOf({ ...file, name }, get()).headers).get('content-disposition') ?? ''
  expect(header).toMatch(/^[ -~]+$/)
  expect(parse(header).parameters.filename).toBe(saved)
})

test.each<[Record<string, string>, number, number?, number?]>([
  [{ range: 'bytes=10-19' }, 206, 10, 20],
  [{ range: 'bytes=90-500' }, 206, 90, 100],
  [{ range: 'bytes=-5' }, 206, 95, 100],
  [{ range: 'bytes=-500' }, 206, 0, 100],
  [{ range: 'bytes=100-' }, 416],
  [{ range: 'bytes=0-1,5-6' }, 200, 0, 100],
  [{ range: 'bytes=5-1' }, 200, 0, 100],
  [{ range: 'lines=0-1' }, 200, 0, 100],
  [{ range: 'nonsense' }, 200, 0, 100],
  [{ range: 'bytes=1-1', 'if-range': '"id"' }, 206, 1, 2],
  [{ range: 'bytes=1-1', 'if-range': '"other"' }, 200, 0, 100],
  [{ 'if-none-match': '"other", W/"id"', range: 'bytes=100-' }, 304],
  [{ 'if-none-match': '"other"' }, 200, 0, 100],
])('[FL10] %j gets %i', (headers, status, start, end) => {
  const download = downloadOf(file, get(headers))
  expect([download.status, download.bytes?.start, download.bytes?.end]).toEqual([status, start, end])
})

test('[FL10] HEAD and an empty file ignore a range, and 416 tells the size', () => {
  const range = { range: 'bytes=100-' }
  expect(downloadOf(file, get(range, 'HEAD'))).toMatchObject({
    status: 200,
    headers: { 'content-length': '100' },
  })
  expect(downloadOf({ ...file, size: 0 }, get(range))).toMatchObject({ status: 200, bytes: { end: 0 } })
  expect(downloadOf(file, get(range)).headers['content-range']).toBe('bytes */100')
})
