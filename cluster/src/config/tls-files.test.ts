import { createPrivateKey, X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { createCa, issueCertificate } from '../launcher/certificates.ts'
import { type Contents, inDays, openssl, threeLevels, writeTlsFiles } from './tls.fixture.ts'
import { loadNodeTls, loadTls, reloadTls } from './tls-material.ts'

const host = '127.0.0.1'
const [ca, otherCa] = [await createCa(), await createCa()]
const expiredCa = await createCa({ notAfter: inDays(-1) }, ca)
const good = { ...(await issueCertificate(ca, [host])), ca: ca.cert }
const key = createPrivateKey(good.key)
const encrypted = { cipher: 'aes-256-cbc', passphrase: 'a passphrase' }
const der = (pem: string) => new X509Certificate(pem).raw
const load = (changes: Contents) => loadTls(writeTlsFiles({ ...good, ...changes }), host)
const each = (change: (pem: string) => string | Buffer) =>
  Object.fromEntries(Object.entries(good).map(([name, pem]) => [name, change(pem)]))

test.for<[string, Contents]>([
  ['CRLF', each(pem => pem.replaceAll('\n', '\r\n'))],
  ['a BOM', each(pem => `\ufeff${pem}`)],
  ['spaces for line breaks', each(pem => pem.replaceAll('\n', ' '))],
  ['escaped line breaks', each(pem => JSON.stringify(pem))],
  ['one line', each(pem => pem.replaceAll('\n', ''))],
  ['UTF-16', each(pem => Buffer.from(`\ufeff${pem}`, 'utf16le'))],
  ['comments and indentation', each(pem => `Bag Attributes\n${pem.replace(/^/gm, '  ')}`)],
  ['DER', { cert: der(good.cert), ca: der(good.ca), key: key.export({ type: 'pkcs8', format: 'der' }) }],
  ['a SEC 1 key', { key: key.export({ type: 'sec1', format: 'der' }) }],
  ['a combined file', { cert: good.key + good.cert, key: good.cert + good.key }],
  ['a bundle without separators', { ca: otherCa.cert.trim() + expiredCa.cert.trim() + ca.cert }],
])('accepts %s', async ([, changes]) => {
  const { options } = (await load(changes)).node
  expect({ ...options, ca: options.ca.at(-1) }).toEqual(good)
})

test.for<[RegExp, Contents]>([
  [/certFile: .*empty/, { cert: '' }],
  [/caFile: .*truncated/, { ca: ca.cert + otherCa.cert.slice(0, 200) }],
  [/keyFile: .*truncated/, { key: good.key.slice(0, 100) }],
  [/certificate 2 is corrupt/, { ca: ca.cert + otherCa.cert.replace(/\n.{64}/, '') }],
  [/not a DER certificate/, { cert: der(good.cert).subarray(0, 99) }],
  [/only one certificate/, { ca: Buffer.concat([der(ca.cert), der(otherCa.cert)]) }],
  [/expected a CERTIFICATE .* found PRIVATE KEY/, { cert: good.key }],
  [/does not match the private key/, { key: ca.key }],
  [/key is encrypted/, { key: key.export({ type: 'pkcs8', format: 'pem', ...encrypted }) }],
  [/key is encrypted/, { key: key.export({ type: 'pkcs8', format: 'der', ...encrypted }) }],
  [/key is encrypted/, { key: key.export({ type: 'sec1', format: 'pem', ...encrypted }) }],
  [/wrong order/, { cert: ca.cert + good.cert }],
  [/the certificate expired on/, await issueCertificate(ca, [host], { notAfter: inDays(-1) })],
  [/not valid before/, await issueCertificate(ca, [host], { notBefore: inDays(1) })],
  [/its CA certificate .* expired on/, { ca: expiredCa.cert }],
  [/not signed by a trusted CA/, { cert: good.cert + ca.cert, ca: otherCa.cert }],
  [/host name 127.0.0.1.*DNS:n9/, await issueCertificate(ca, ['n9'])],
])('rejects files with %s', async ([message, changes]) => {
  await expect(load(changes)).rejects.toThrow(message)
})

test('a chain needs its intermediate CA, in either file', async () => {
  const { leaf, issuer, root, files } = threeLevels({ leaf: { curve: 'ed25519' } })
  expect((await load(files)).node.chain).toHaveLength(3)
  expect((await load({ ...leaf, ca: issuer.cert + root.cert })).node.chain).toHaveLength(3)
  expect((await load({ ...leaf, ca: issuer.cert })).node.chain).toHaveLength(2)
  expect((await load({ ...files, cert: files.cert + root.cert, ca: issuer.cert })).node.chain).toHaveLength(2)
  await expect(load({ ...leaf, ca: root.cert })).rejects.toThrow('"CN=issuer" is not in')
})

test('accepts a self-signed certificate, and a host in the common name', async () => {
  const own = openssl('n1')
  const settings = writeTlsFiles({ ...own, ca: own.cert })
  await loadTls(settings, 'n1')
  await expect(loadTls(settings, 'n2')).rejects.toThrow('host name n2')
})

test.for<[RegExp, Parameters<typeof threeLevels>[0]]>([
  [/the certificate lacks .* clientAuth/, { leaf: { extension: 'extendedKeyUsage=serverAuth' } }],
  [/"CN=issuer" lacks .* clientAuth/, { issuer: { extension: 'extendedKeyUsage=serverAuth' } }],
  [/as a server .*path length/, { root: { extension: 'basicConstraints=CA:TRUE,pathlen:0' } }],
  [/as a server .*subtree/, { issuer: { extension: 'nameConstraints=permitted;IP:10.0.0.0/255.0.0.0' } }],
  [/as a server .*critical extension/, { leaf: { extension: '1.2.3.4=critical,ASN1:NULL' } }],
  [/as a server .*handshake failure/, { leaf: { curve: 'P-224' } }],
  [/as a client .*INVALID_PURPOSE/, { leaf: { extension: 'nsCertType=server' } }],
  [/the certificate uses the unsupported curve secp256k1/, { leaf: { curve: 'secp256k1' } }],
  [/"CN=root" uses the unsupported curve brainpool/, { root: { curve: 'brainpoolP256r1' } }],
])('rejects a chain with %s', async ([message, profiles]) => {
  await expect(load(threeLevels(profiles).files)).rejects.toThrow(message)
})

test.for([{ issuer: { extension: 'extendedKeyUsage=serverAuth' } }, { root: { curve: 'brainpoolP256r1' } }])(
  'a node without peers starts and reloads with a warning: %j',
  async profiles => {
    const settings = writeTlsFiles(threeLevels(profiles).files)
    const warnings: string[] = []
    const start = (hasPeers: boolean) => loadNodeTls(settings, host, hasPeers, text => warnings.push(text))
    await expect(start(true)).rejects.toThrow('its CA certificate')
    const material = await start(false)
    await reloadTls(material, material.files)
    const corrected = await reloadTls(material, (await load({})).files)
    await expect(reloadTls(corrected, material.files)).rejects.toThrow('its CA certificate')
    expect(warnings).toEqual([expect.stringContaining('its CA certificate')])
  },
)

test('the certificate for clients needs a handshake, but no known CA', async () => {
  const withServer = (extension: string) => {
    const { leaf } = threeLevels({ leaf: { extension } })
    return load({ serverCert: leaf.cert, serverKey: leaf.key })
  }
  await withServer('extendedKeyUsage=serverAuth')
  await expect(withServer('keyUsage=cRLSign')).rejects.toThrow(/serverCertFile: .*test handshake/)
})
