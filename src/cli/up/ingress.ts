import type { HttpIngress, IngressRoute } from '../../features/ingress/model.ts'
import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { ShoalError } from '../../base/errors.ts'
import { poll } from '../../base/async/poll.ts'
import type { StackModel } from '../../compose/model.ts'
import { ask } from '../ask.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { authorityLabels } from '../swarm/http-settings.ts'
import { readSwarm, updateSwarm } from '../swarm/read-swarm.ts'
import { isAttended } from './check-plan.ts'
import { hasHostName } from './host-names.ts'

const CERTIFICATE_MS = 30_000
const POLL_MS = 300
const AUTHORITY = 'letsencrypt'
export const HTTPS_HINT = `For HTTPS with Let's Encrypt, under its terms of service, add --acme-directory ${AUTHORITY}`

export async function readIngress(context: CliContext): Promise<HttpIngress> {
  return context.api().get<HttpIngress>('/shoal/ingress')
}

/**
 * Turns the ingress on, which host names need. It takes ports 80 and 443 of all nodes, and the authority has terms, so
 * only a flag or a person does that.
 * @throws ShoalError `ingress-off`
 */
export async function prepareIngress(
  context: CliContext,
  model: StackModel,
  { IsOn: isOn }: HttpIngress,
  options: { readonly authority: string | undefined; readonly mayAsk: boolean; readonly isDryRun: boolean },
): Promise<void> {
  const { authority, mayAsk, isDryRun } = options
  if (authority !== undefined && !isDryRun) return useAuthority(context, authority, isOn)
  if (isOn || !Object.values(model.services).some(hasHostName)) return
  if (isDryRun)
    return printError(context, 'The plan leaves out host names: the HTTP ingress is off, and a dry run leaves it off')
  if (mayAsk && (await isWanted(context))) return useAuthority(context, AUTHORITY, isOn)
  const remedy = `${HTTPS_HINT}\nWithout a certificate authority: shoal swarm update --http-ingress true`
  throw new ShoalError(
    'failed-precondition',
    'ingress-off',
    `host names need the HTTP ingress, which is off.\n${remedy}`,
  )
}

/** The spec for a dry run while the ingress is off, since the managers would refuse its routes. */
export function withoutRoutes(spec: ServiceSpec): ServiceSpec {
  const labels = Object.entries(spec.Labels ?? {}).filter(([name]) => !/^shoal\.http(\.|$)/.test(name))
  return { ...spec, Labels: Object.fromEntries(labels) }
}

async function isWanted(context: CliContext): Promise<boolean> {
  const question =
    "The HTTP ingress is off. Serve ports 80 and 443 on all nodes, with certificates of Let's Encrypt, whose terms " +
    'of service you accept by this? [y/N] '
  return isAttended(context) && /^y(es)?$/i.test(await ask(context, question))
}

async function useAuthority(context: CliContext, authority: string, wasOn: boolean): Promise<void> {
  const labels = authorityLabels(authority)
  const swarm = await readSwarm(context)
  const before = swarm.Spec?.Labels ?? {}
  if (labels.every(([name, value]) => before[name] === value)) return
  await updateSwarm(context, swarm, { ...swarm.Spec, Labels: { ...before, ...Object.fromEntries(labels) } })
  print(context, wasOn ? `The whole cluster now gets its certificates from ${authority}` : 'Turned the HTTP ingress on')
}

/** The ingress once the first certificates of these services have come, or will not come soon. */
export async function awaitCertificates(context: CliContext, services: readonly string[]): Promise<HttpIngress> {
  let isTold = false
  const settled = async (): Promise<HttpIngress | undefined> => {
    const ingress = await readIngress(context)
    const due = ingress.Routes.filter(({ Service, State }) => services.includes(Service) && isDue(State, ingress))
    if (due.length === 0) return ingress
    if (!isTold) print(context, `Waiting for the certificate of ${due.map(({ Host }) => Host).join(', ')}`)
    isTold = true
    return undefined
  }
  const { clock, signal } = context
  return (
    (await poll(settled, { clock, signal, intervalMs: POLL_MS, timeoutMs: CERTIFICATE_MS })) ?? readIngress(context)
  )
}

function isDue(state: IngressRoute['State'], { Authority }: HttpIngress): boolean {
  return state === 'ordering' || (state === 'no certificate' && Authority !== '')
}
