import { DECRYPTED_LABEL } from '../../api/swarm/labels/decrypted-label.ts'
import type { StackModel } from '../model.ts'

/** Stack file keys whose decrypted values are not hidden: no plan shows them, or the viewer role sees them anyway. */
const PUBLIC_KEYS = ['image', 'ports', 'replicas', 'build', 'env_file', 'name', 'file']
/** The spec field that is hidden for a key that is in neither PUBLIC_KEYS nor FIELDS. */
const WHOLE_TASK = 'TaskTemplate'
/** Maps keys of a stack file to the spec fields that they become. */
const FIELDS: Readonly<Record<string, string>> = {
  environment: 'Env',
  command: 'Args',
  entrypoint: 'Command',
  healthcheck: 'Healthcheck',
  labels: 'Labels',
  'x-shoal-http': 'Labels',
  logging: 'LogDriver',
  volumes: 'Mounts',
  hostname: 'Hostname',
  user: 'User',
  sysctls: 'Sysctls',
  working_dir: 'Dir',
  extra_hosts: 'Hosts',
  annotations: 'Annotations',
  post_start: 'PostStart',
  pre_stop: 'PreStop',
  content: 'Data',
  data: 'Data',
  driver_opts: 'Options',
}

/** The label that hides an object's decrypted values in plans, including a later plan that removes them. */
export function decryptedLabel(
  model: StackModel,
  section: 'services' | 'configs' | 'secrets',
  name: string,
): Readonly<Record<string, string>> {
  const mounted = section === 'services' ? (model.services[name]?.volumes ?? []).map(({ source }) => source) : []
  const fields = (model.decrypted ?? []).flatMap(([kind, owner, key = '', subkey = '']) => {
    // A service's spec repeats the options of its volumes, such as the password of a share.
    if (kind === 'volumes' && mounted.includes(owner)) return 'Mounts'
    if (section === 'secrets' && key !== 'driver_opts') return []
    const field = key === 'deploy' ? subkey : key
    return kind === section && owner === name && !PUBLIC_KEYS.includes(field) ? (FIELDS[field] ?? WHOLE_TASK) : []
  })
  if (section === 'configs' && model.configs[name]?.['x-sops'] === true) fields.push('Data')
  return fields.length === 0 ? {} : { [DECRYPTED_LABEL]: [...new Set(fields)].sort().join(',') }
}
