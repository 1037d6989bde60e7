/** Node labels that name a failure domain, in order of precedence. */
const ZONE_LABELS = ['zone', 'topology.kubernetes.io/zone', 'datacenter', 'region', 'rack']

export interface Zone {
  readonly label: string
  readonly name: string
}

/** The zone of a node with these labels. Copies of volumes prefer another one, and the dashboard groups nodes by it. */
export function zoneOf(labels: Readonly<Record<string, string>>): Zone | undefined {
  for (const label of ZONE_LABELS) {
    const name = labels[label]
    if (name !== undefined) return { label, name }
  }
  return undefined
}
