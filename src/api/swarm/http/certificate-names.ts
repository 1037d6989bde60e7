export function isWildcard(host: string): boolean {
  return host.startsWith('*.')
}

/** The wildcard whose certificate is valid for the host. */
export function wildcardOver(host: string): string {
  return host.replace(/^[^.]+/, '*')
}

/** Name of the secret that stores a host's ACME certificate. */
export function certificateSecretName(host: string): string {
  return `certificate.${host.replace('*', '_')}`
}

/** Name of the TXT record of DNS-01. A wildcard shares it with its domain. */
export function challengeRecordOf(host: string): string {
  return `_acme-challenge.${host.replace(/^\*\./, '')}`
}

/**
 * The target of the NS record that delegates the DNS-01 challenge to the ingress nodes: the host itself, or a name that
 * its wildcard covers.
 */
export function nameServerOf(host: string): string {
  return host.replace('*', 'acme')
}
