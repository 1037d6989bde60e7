export const ALL_CAPABILITIES = 'ALL'

/** Converts `net_admin` to CAP_NET_ADMIN. */
export function capabilityName(text: string): string {
  const name = text.trim().toUpperCase()
  return name === ALL_CAPABILITIES || name.startsWith('CAP_') ? name : `CAP_${name}`
}
