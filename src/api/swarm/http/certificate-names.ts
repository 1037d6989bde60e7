export function isWildcard(host: string): boolean {
  return host.startsWith('*.')
}

/** The wildcard whose certificate is valid for the host. */
export function wildcardOver(host: string): string {
  return host.replace(/^[^.]+/, '*')
}

/** Name of the secret with the authority's certificate for a host. */
export function certificateSecretName(host: string): string {
  return `certificate.${host.replace('*', '_')}`
}

/** Name of the TXT record of DNS-01. A wildcard shares it with its domain. */
export function challengeRecordOf(host: string): string {
  return `_acme-challenge.${host.replace(/^\*\./, '')}`
}

/** A name that points at the ingress nodes if the host does: the target of the NS record. */
export function nameServerOf(host: string): string {
  return host.replace('*', 'acme')
}
