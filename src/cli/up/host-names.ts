import type { Service } from '../../api/engine/swarm-json.ts'
import { HTTP_KEY } from '../../compose/http-labels.ts'
import type { ServiceModel } from '../../compose/model-service.ts'
import type { StackModel } from '../../compose/model.ts'
import { clusterKey } from '../../compose/project/cluster-names.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import { badUsage } from '../command/parse.ts'

/** Keeps the values of --host with the service, so that a deployment without the flag does not take it offline. */
const HOST_LABEL = 'shoal.up.host'
const NO_HOST = 'none'
const HOST_FLAG = /^(?:([^=]+)=)?(?:https?:\/\/)?([^=:/@\s]+)(?::(\d{1,5}))?\/?$/i

/**
 * Gives services the host names of `--host [SERVICE=]NAME[:PORT]`, or those that the flag gave them earlier.
 * @throws ShoalError `bad-usage`
 */
export function withHostNames(
  model: StackModel,
  flags: readonly string[],
  { stack, running }: { readonly stack: string; readonly running: readonly Service[] },
): StackModel {
  const given = flags.flatMap(flag => flag.split(',')).map(text => readHost(text.trim()))
  const asked = given.map(host => ({ ...host, service: serviceFor(model, host.service) }))
  return mapServices(model, (service, name) => {
    const own = asked.filter(host => host.service === name)
    const kept = running.find(({ Spec }) => Spec?.Name === `${stack}_${clusterKey(stack, name)}`)?.Spec?.Labels?.[
      HOST_LABEL
    ]
    const hosts = own.length > 0 || kept === undefined || hasHostName(service) ? own : kept.split(',').map(readHost)
    if (hosts.length === 0 || hosts.some(({ host }) => host === NO_HOST)) return service
    if (hostLabelOf(service) !== undefined)
      throw badUsage(`--host: ${name} has its host name in the label ${hostLabelOf(service)}; change it there`)
    const port = hosts.findLast(host => host.port !== undefined)?.port
    const label = hosts.map(({ host }) => (port === undefined ? host : `${host}:${port}`)).join(',')
    return {
      ...service,
      [HTTP_KEY]: { ...service[HTTP_KEY], host: hosts.map(({ host }) => host), ...(port !== undefined && { port }) },
      deploy: { ...service.deploy, labels: { ...service.deploy?.labels, [HOST_LABEL]: label } },
    }
  })
}

export function hasHostName(service: ServiceModel): boolean {
  return (
    service[HTTP_KEY]?.host !== undefined ||
    service[HTTP_KEY]?.routes !== undefined ||
    hostLabelOf(service) !== undefined
  )
}

function hostLabelOf({ deploy }: ServiceModel): string | undefined {
  return Object.keys(deploy?.labels ?? {}).find(name => /^shoal\.http(\..*host)?$/.test(name))
}

function readHost(text: string): { service: string | undefined; host: string; port: string | undefined } {
  if (/^(ssh|tcp|unix|npipe):/.test(text))
    throw badUsage(`a daemon's address goes before the command: shoal -H ${text} up`)
  const [, service, host, port] = HOST_FLAG.exec(text) ?? []
  if (host === undefined) throw badUsage(`--host "${text}": write [SERVICE=]NAME[:PORT], such as web=app.example.com`)
  return { service, host: host.toLowerCase(), port }
}

/** Without a name: the only service, or the only one that publishes a port; if none does, the only built one. */
function serviceFor({ services }: StackModel, named: string | undefined): string {
  const all = Object.keys(services)
  if (named !== undefined && all.includes(named)) return named
  if (named !== undefined) throw badUsage(`--host: there is no service "${named}", only ${all.join(', ')}`)
  const published = all.filter(name => (services[name]?.ports ?? []).length > 0)
  const built = all.filter(name => services[name]?.build !== undefined)
  const isFronted = published.length === 1 && built.length > 0 && !built.includes(published[0] ?? '')
  // A proxy in front of the application, or a database with an open port: a guess could publish the wrong one.
  const choices = isFronted ? [] : [all, published, published.length === 0 ? built : []]
  const [only] = choices.find(names => names.length === 1) ?? []
  if (only !== undefined) return only
  throw badUsage(
    `--host: say which service answers, as in --host ${built[0] ?? all[0]}=NAME. There are ${all.join(', ')}`,
  )
}
