import type { Service } from '../../../api/generated/objects.ts'
import { readDependsOnLabel } from '../../../api/swarm/labels/depends-on.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import { stackOf } from '../../../api/swarm/stack.ts'

/** A host in a URL, a host with a port, or the value of a variable such as `PGHOST`. */
const HOSTS = [
  /:\/\/(?:[^\s/@]*@)?([\w.-]+)/g,
  /(?:^|[=,\s])([\w.-]+):\d+/g,
  /^\w*(?:HOST|HOSTNAME|ADDR|ADDRESS|SERVER)=([\w.-]+)$/gi,
]

/** Whether a service needs another one: by `depends_on`, or because its environment or command has it as a host. */
export function dependsOn({ spec }: Service, other: Service): boolean {
  const name = other.spec?.annotations?.name ?? ''
  const isOther = (word: string): boolean => word === name || `${stackOf(spec?.annotations)}_${word}` === name
  const labelled = orReason(() => readDependsOnLabel(spec?.annotations?.labels ?? {}))
  const declared = typeof labelled === 'string' ? undefined : labelled.find(each => isOther(each.name))
  if (declared !== undefined) return !declared.isOptional && declared.condition !== 'completed'
  const { env = [], command = [], args = [] } = spec?.task?.container ?? {}
  return [...env, ...command, ...args].some(text =>
    HOSTS.some(pattern => [...text.matchAll(pattern)].some(([, host = '']) => isOther(host))),
  )
}
