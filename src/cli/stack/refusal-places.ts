import { nameInStack } from '../../api/swarm/stack.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { hasRemoteCode } from '../../client/api-client.ts'
import { keyText, placeText } from '../../compose/convert/scope.ts'
import type { StackModel } from '../../compose/model.ts'

/** The keys of a Compose file for the fields of a service that the managers refuse to a deployer. */
const KEYS: Readonly<Record<string, string>> = {
  mounts: 'volumes',
  endpoint: 'ports',
  capabilityAdd: 'cap_add',
  logDriver: 'logging',
  privileges: 'security_opt',
  pidMode: 'pid',
  ipcMode: 'ipc',
  utsMode: 'uts',
  cgroupnsMode: 'cgroup',
  deviceRequests: 'gpus',
  annotations: 'deploy.labels',
  resources: 'deploy.resources',
}
const API_PREFIX = /^Error response from daemon: (rpc error: code = \w+ desc = )?/
/** A refused field. The managers list them one per line, below a heading. */
const FAULT = /(?<=\n)service (\S+): ([a-z]\w*)(?:\.[\w.]+)?(:| needs an admin)/g

/** Rewrites the managers' refusal of a deployer, which names fields of the API, with the keys and lines of the file. */
export function withFilePlaces(error: unknown, stack: string, model: Pick<StackModel, 'placeOf'>): unknown {
  if (!(error instanceof ShoalError) || !hasRemoteCode(error, 'out-of-scope')) return error
  const message = messageOf(error).replace(FAULT, (line, service: string, field: string, rest: string) => {
    const key = KEYS[field] ?? field.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`)
    const path = ['services', service.slice(stack.length + 1), ...key.split('.')]
    const detail = rest === ':' || !line.includes('.') ? rest : `: ${line.slice(line.indexOf(field))}`
    return `${placeText(model, path)}${keyText(path)}${detail}`
  })
  return new ShoalError(error.kind, error.code, message, { cause: error })
}

/** As withFilePlaces(), for any refusal of the managers, and without the prefixes that the Engine API gives it. */
export function inFileWords(error: unknown, stack: string, model: Pick<StackModel, 'placeOf' | 'services'>): unknown {
  if (!hasCode(error, 'api-error') || !(error instanceof ShoalError)) return error
  const plain = new ShoalError(error.kind, error.code, error.message.replace(API_PREFIX, ''), { cause: error })
  const message = messageOf(withFilePlaces(plain, stack, model)).replace(/^service (\S+): /gm, (line, name: string) => {
    const path = ['services', nameInStack(stack, name)]
    return Object.hasOwn(model.services, path[1] ?? '') ? `${placeText(model, path)}${keyText(path)}: ` : line
  })
  return new ShoalError(error.kind, error.code, message, { cause: error })
}
