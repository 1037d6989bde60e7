import type { PortBinding } from '../../../api/engine/engine-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { compareNatural } from '../../output/human.ts'
import { containerPath } from '../../container/path-of.ts'

export const CONTAINER_PORT = command({
  usage: 'CONTAINER [PORT[/PROTOCOL]]',
  examples: ['shoal port web', 'shoal port web 80/tcp'],
  words: [1, 2],
  flags: {},
  run: async (context, { words: [name = '', wanted] }) => {
    const { NetworkSettings: network } = await context.api().get(`${containerPath(name)}/json`)
    const published = Object.entries(network?.Ports ?? {}).sort(([one], [other]) => compareNatural(one, other))
    if (wanted === undefined)
      return print(
        context,
        published.flatMap(([port, to]) => (to ?? []).map(one => `${port} -> ${addressOf(one)}`)).join('\n'),
      )
    const port = wanted.includes('/') ? wanted.toLowerCase() : `${wanted}/tcp`
    const bindings = published.find(([one]) => one === port)?.[1] ?? []
    if (bindings.length === 0)
      throw new ShoalError('not-found', 'no-public-port', `no public port '${port}' published for ${name}`)
    print(context, bindings.map(addressOf).join('\n'))
  },
})

function addressOf({ HostIp: ip = '', HostPort: port = '' }: PortBinding): string {
  return `${ip.includes(':') ? `[${ip}]` : ip}:${port}`
}
