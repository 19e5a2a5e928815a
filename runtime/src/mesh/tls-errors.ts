/** Translates the error codes of OpenSSL into a cause and a remedy. */

const untrusted = 'the certificate is not signed by a trusted CA; check the CA file and the chain'

const causes: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'the certificate has expired; renew it',
  CERT_NOT_YET_VALID: 'the certificate is not valid yet; check the clocks',
  INVALID_PURPOSE: 'the certificate lacks the extended key usage serverAuth or clientAuth',
  CERT_REJECTED: 'the issuing CA lacks the extended key usage serverAuth or clientAuth',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'the server requires a client certificate',
  CERT_SIGNATURE_FAILURE: untrusted,
  DEPTH_ZERO_SELF_SIGNED_CERT: untrusted,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_GET_ISSUER_CERT: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
}

/** Undefined if the error is not a known TLS failure. */
export function describeTlsError(error: {
  readonly code?: string | undefined
  readonly message: string
}): string | undefined {
  const { code = '', message } = error
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return `the certificate is not valid for this host name (${message.replace(/^.*?altnames: /, '').trim()})`
  }
  if (/wrong version number|packet length too long/.test(message)) {
    return 'the server responded in plaintext; enable TLS on it'
  }
  return causes[code]
}

export function isUntrustedCertificate(code: string): boolean {
  return causes[code] === untrusted
}
