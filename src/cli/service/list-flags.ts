import { parseIp } from '../../base/ip-address.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import { badValue } from '../container/values.ts'
import { mountOf } from '../container/mounts.ts'
import { attachmentOf, checkedIp } from '../container/network-attachment.ts'
import { ulimitOf } from '../container/ulimit.ts'
import { parseFileReference, parsePublish } from './flag-values.ts'
import { getPath, textAt } from './json-path.ts'

/** Resolves the name of a secret, config or network, as given on the command line, to the ID that the spec needs. */
export type ReferenceLookup = (kind: 'secret' | 'config' | 'network', name: string) => Promise<string>

export interface ReadContext {
  readonly flag: string
  readonly lookup: ReferenceLookup
  /** Base of relative paths. */
  readonly folder: string
}

/**
 * A repeatable flag, such as `--mount` of `service create`, with `--mount-add` and `--mount-rm` of `service update`.
 * Without `read`, its values stay strings.
 */
export interface ListFlag {
  readonly name: string
  /** The dotted path of the list or map in the service spec. */
  readonly path: string
  /** What help calls its value. */
  readonly value: string
  readonly short?: string
  /** A noun phrase for one value in the help text, such as "a config". */
  readonly what: string
  /** The format of a value, or an example; help appends it to `what`. */
  readonly form?: string
  /**
   * For help and warnings: the part of a value that the `-rm` flag takes, such as "target path". Absent if it takes the
   * whole value.
   */
  readonly key?: string
  /** The spec has `NAME: VALUE` pairs, not a list. */
  readonly isMap?: boolean
  readonly read?: (text: string, readContext: ReadContext) => Promise<readonly unknown[]> | readonly unknown[]
  /** The key of an item; a new item replaces the one with the same key. */
  readonly keyOf?: (item: unknown) => string
  /** Whether the value of `--name-rm` matches an item; by default it has to equal the key. */
  readonly isMeant?: (item: unknown, text: string, id: string | undefined) => boolean
  /** The kind of object whose ID `--name-rm` looks up. */
  readonly reference?: 'network'
}

const CONTAINER = 'TaskTemplate.ContainerSpec'

export const LIST_FLAGS: readonly ListFlag[] = [
  {
    name: 'config',
    path: `${CONTAINER}.Configs`,
    value: 'config',
    what: 'a config',
    form: ': NAME, or source=NAME,target=/PATH,uid=…,gid=…,mode=0440',
    key: 'name',
    read: async (text, { lookup }) => {
      const { source, file } = parseFileReference('config', text)
      return [{ File: file, ConfigID: await lookup('config', source), ConfigName: source }]
    },
    keyOf: item => textAt(item, 'File.Name').replace(/^\//, '') || textAt(item, 'ConfigName'),
    isMeant: (item, text) => textAt(item, 'ConfigName') === text,
  },
  {
    name: 'constraint',
    path: 'TaskTemplate.Placement.Constraints',
    value: 'list',
    what: 'a placement constraint',
    form: ', such as node.labels.disk==ssd',
  },
  {
    name: 'container-label',
    path: `${CONTAINER}.Labels`,
    value: 'list',
    what: 'a container label',
    form: ': KEY=VALUE',
    key: 'key',
    isMap: true,
  },
  {
    name: 'dns',
    path: `${CONTAINER}.DNSConfig.Nameservers`,
    value: 'list',
    what: 'a DNS server',
    read: (text, { flag }) => [checkedIp(flag, text)],
  },
  {
    name: 'dns-option',
    path: `${CONTAINER}.DNSConfig.Options`,
    value: 'list',
    what: 'a DNS resolver option',
    form: ', such as ndots:1',
  },
  {
    name: 'dns-search',
    path: `${CONTAINER}.DNSConfig.Search`,
    value: 'list',
    what: 'a DNS search domain',
  },
  {
    name: 'generic-resource',
    path: 'TaskTemplate.Resources.Reservations.GenericResources',
    value: 'list',
    what: 'a generic resource reservation',
    form: ': KIND=COUNT',
    key: 'kind',
    read: (text, { flag }) => {
      const [kind, value = ''] = splitPair(text)
      if (!/^\d+$/.test(value)) throw badValue(flag, text, 'it is KIND=COUNT, with a whole number')
      return [{ DiscreteResourceSpec: { Kind: kind, Value: Number(value) } }]
    },
    keyOf: item => textAt(item, 'DiscreteResourceSpec.Kind') || textAt(item, 'NamedResourceSpec.Kind'),
  },
  { name: 'group', path: `${CONTAINER}.Groups`, value: 'list', what: "an additional group of the containers' user" },
  {
    name: 'host',
    path: `${CONTAINER}.Hosts`,
    value: 'list',
    what: 'an /etc/hosts entry',
    form: ': NAME:IP',
    key: 'name',
    read: (text, { flag }) => {
      const [, name = '', ip = ''] = /^([^:=]+)[:=]\[?([^\]]+)\]?$/.exec(text) ?? []
      if (name === '' || (ip !== 'host-gateway' && parseIp(ip) === undefined))
        throw badValue(flag, text, 'it is NAME:IP, such as db:10.0.0.7')
      return [`${ip} ${name}`]
    },
    isMeant: (item, text) => {
      const [ip, name] = String(item).split(' ')
      return text === name || text === `${name ?? ''}:${ip ?? ''}`
    },
  },
  {
    name: 'label',
    path: 'Labels',
    value: 'list',
    short: 'l',
    what: 'a service label',
    form: ': KEY=VALUE',
    key: 'key',
    isMap: true,
  },
  {
    name: 'mount',
    path: `${CONTAINER}.Mounts`,
    value: 'mount',
    what: 'a mount',
    key: 'target path',
    form: ': type=bind,source=/A,target=/B,readonly',
    read: (text, { folder }) => [mountOf(text, folder)],
    keyOf: item => textAt(item, 'Target'),
  },
  {
    name: 'network',
    path: 'TaskTemplate.Networks',
    value: 'network',
    what: 'a network',
    form: ': NAME, or name=NAME,alias=…,driver-opt=…',
    read: async (text, { flag, lookup }) => {
      const { name, settings } = attachmentOf(text)
      const { Aliases, DriverOpts, ...others } = settings
      if (Object.keys(others).length > 0)
        throw badValue(flag, text, 'a service takes name=, alias= and driver-opt=; IP addresses are not supported')
      return [{ Target: await lookup('network', name), Aliases, DriverOpts }]
    },
    keyOf: item => textAt(item, 'Target'),
    reference: 'network',
    isMeant: (item, text, id) => [text, id].includes(textAt(item, 'Target')),
  },
  {
    name: 'placement-pref',
    path: 'TaskTemplate.Placement.Preferences',
    value: 'pref',
    what: 'a placement preference',
    form: ': spread=node.labels.NAME',
    read: (text, { flag }) => {
      const [strategy, over = ''] = splitPair(text)
      if (strategy !== 'spread' || over === '') throw badValue(flag, text, 'it is spread=node.labels.NAME')
      return [{ Spread: { SpreadDescriptor: over } }]
    },
    keyOf: item => `spread=${textAt(item, 'Spread.SpreadDescriptor')}`,
  },
  {
    name: 'publish',
    path: 'EndpointSpec.Ports',
    value: 'port',
    short: 'p',
    what: 'a published port',
    key: 'target port',
    form: ': PUBLISHED:TARGET[/PROTOCOL], or published=…,target=…,mode=host',
    read: parsePublish,
    keyOf: item => ['PublishedPort', 'TargetPort', 'Protocol', 'PublishMode'].map(name => textAt(item, name)).join(' '),
    isMeant: (item, text) => {
      const [{ TargetPort: target = 0, Protocol: protocol = '' } = {}] = parsePublish(text)
      const saysProtocol = /\/|protocol=/.test(text)
      return getPath(item, 'TargetPort') === target && (!saysProtocol || getPath(item, 'Protocol') === protocol)
    },
  },
  {
    name: 'secret',
    path: `${CONTAINER}.Secrets`,
    value: 'secret',
    what: 'a secret',
    form: ': NAME, or source=NAME,target=PATH,uid=…,gid=…,mode=0440',
    key: 'name',
    read: async (text, { lookup }) => {
      const { source, file } = parseFileReference('secret', text)
      return [{ File: file, SecretID: await lookup('secret', source), SecretName: source }]
    },
    keyOf: item => textAt(item, 'File.Name'),
    isMeant: (item, text) => textAt(item, 'SecretName') === text,
  },
  {
    name: 'sysctl',
    path: `${CONTAINER}.Sysctls`,
    value: 'list',
    what: 'a kernel parameter (sysctl)',
    form: ': KEY=VALUE',
    key: 'key',
    isMap: true,
  },
  {
    name: 'ulimit',
    path: `${CONTAINER}.Ulimits`,
    value: 'ulimit',
    what: 'a ulimit',
    form: ': NAME=SOFT[:HARD]',
    key: 'name',
    read: text => [ulimitOf(text)],
    keyOf: item => textAt(item, 'Name'),
  },
]

/** The --env flag. It is not in `LIST_FLAGS`, because `create` combines its values with those of --env-file. */
export const ENV_FLAG: ListFlag = {
  name: 'env',
  path: `${CONTAINER}.Env`,
  value: 'list',
  short: 'e',
  what: 'an environment variable',
  form: ': NAME=VALUE, NAME=secret://SECRET, or NAME to pass on its value from here',
  key: 'name',
  keyOf: item => splitPair(String(item))[0],
}
