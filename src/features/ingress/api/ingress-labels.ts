import type { IngressProblem } from '../model/ingress-json.ts'
import type { HttpRoute, HttpRoutes } from '../../../api/swarm/http/http-route.ts'
import { labelMistakes, meantHosts } from '../../../api/swarm/http/label-mistakes.ts'
import { exposureNote, isHidden } from '../../../api/swarm/http/traefik/exposure.ts'
import type { Labels } from '../../../api/swarm/labels/label-values.ts'
import type { Cluster } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'

/** Also for services without routes: a mistake may be why they have none. */
export function mistakeProblems(spec: ServiceSpec, routes: readonly HttpRoute[]): readonly IngressProblem[] {
  const mistakes = labelMistakes(spec)
  if (mistakes.length === 0) return []
  const Service = spec.annotations?.name ?? ''
  const Hosts = [...new Set([...routes.map(({ host }) => host), ...meantHosts(spec)])]
  return mistakes.map(({ message, remedy }) => ({
    Level: 'hint',
    Service,
    Message: `service ${Service}: ${message}`,
    Remedy: remedy,
    Hosts,
  }))
}

/**
 * What is wrong with the HTTP labels of a service, or worth knowing.
 * @param read a text says why they are invalid
 */
export function labelProblems(
  { name, labels }: { readonly name: string; readonly labels: Labels },
  read: HttpRoutes | string,
  cluster: Cluster | undefined,
): readonly IngressProblem[] {
  const Hosts = typeof read === 'string' ? [] : [...new Set(read.routes.map(({ host }) => host))]
  const problem = (Level: IngressProblem['Level'], text: string, Remedy: string): IngressProblem => ({
    Level,
    Service: name,
    Message: `service ${name}: ${text}`,
    Remedy,
    Hosts,
  })
  const note = exposureNote(labels, cluster)
  const exposure = note === undefined ? [] : [problem('hint', note.message, note.remedy)]
  if (isHidden(labels, cluster)) return exposure
  const change = `shoal service update --label-add NAME=VALUE ${name}`
  if (typeof read === 'string') {
    const Message = `service ${name} has no routes: ${read}`
    return [{ Level: 'error', Service: name, Message, Remedy: `correct the label: ${change}` }]
  }
  return [
    ...exposure,
    ...read.unsupported.map(label =>
      problem(
        'error',
        label.text,
        `the routes are served without it; replace it as the message says, and remove it: ` +
          `shoal service update --label-rm ${label.name} ${name}`,
      ),
    ),
    ...read.warnings
      .filter(warning => note === undefined || !warning.startsWith('label traefik.enable:'))
      .map(warning => problem('hint', warning, `if that is not what you want, change the labels: ${change}`)),
  ]
}
