import type { PluginConfig, PluginPrivilege } from '../../../src/api/engine/plugin-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'

/** What a user must grant to install a plugin. Names, texts and order are dockerd's, since clients show them. */
export function privilegesOf({ Network, IpcHost, PidHost, Mounts, Linux }: PluginConfig): readonly PluginPrivilege[] {
  const privileges: PluginPrivilege[] = []
  const need = (Name: string, Description: string, ...Value: readonly string[]): void => {
    privileges.push({ Name, Description, Value })
  }
  if (!['', 'null', 'bridge'].includes(Network.Type)) need('network', 'permissions to access a network', Network.Type)
  if (IpcHost) need('host ipc namespace', 'allow access to host ipc namespace', 'true')
  if (PidHost) need('host pid namespace', 'allow access to host pid namespace', 'true')
  for (const { Source } of Mounts ?? []) if (Source !== null) need('mount', 'host path to mount', Source)
  for (const { Path } of Linux.Devices ?? []) if (Path !== null) need('device', 'host device to access', Path)
  if (Linux.AllowAllDevices) need('allow-all-devices', "allow 'rwm' access to all devices", 'true')
  const capabilities = Linux.Capabilities ?? []
  if (capabilities.length > 0) need('capabilities', 'list of additional capabilities required', ...capabilities)
  return privileges
}

/**
 * The granted privileges must be exactly the needed ones: the tag may have moved since the user was asked.
 * @throws `incorrect-privileges` (invalid-argument)
 */
export function checkPrivileges(config: PluginConfig, granted: readonly PluginPrivilege[]): void {
  const needed = privilegesOf(config)
  if (normalized(needed) === normalized(granted)) return
  const names = needed.map(({ Name = '', Value = [] }) => `${Name}: [${Value.join(' ')}]`)
  throw new ShoalError(
    'invalid-argument',
    'incorrect-privileges',
    `incorrect privileges: the plugin needs ${names.join(', ') || 'none'}`,
  )
}

function normalized(privileges: readonly PluginPrivilege[]): string {
  return privileges
    .map(({ Name, Value = [] }) => JSON.stringify([Name, Value.toSorted()]))
    .sort()
    .join()
}
