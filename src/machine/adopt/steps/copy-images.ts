/** Brings the images of services to Shoal on all nodes that may run them, before anything is stopped. */
import type { Readable } from 'node:stream'
import type { ImageInspect } from '../../../api/engine/engine-json.ts'
import { familiarRepository, parseReference } from '../../../api/engine/image-reference.ts'
import type { Node } from '../../../api/engine/swarm-json.ts'
import { messageOf } from '../../../base/errors.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import type { ApiClient } from '../../../client/api-client.ts'
import type { AdoptHost, AdoptDeps } from '../adopt-host.ts'
import { pinsInShoal } from '../plan/data-placement.ts'
import { allowedNodes, hostnameOf } from '../plan/placement.ts'
import type { PlannedService } from '../plan/service-needs.ts'
import { withConstraints } from '../plan/service-specs.ts'
import { ifFound, inParallel, refusal } from '../requests.ts'
import { withArguments } from '../../ssh/with-arguments.ts'
import { TEXT as COPY_IMAGE } from '../../scripts/copy-image.sh.js'

/** Only the tail of a progress stream is kept, because the result is at its end. */
const TAIL_CHARACTERS = 4096
const IMAGE_ID = /^(sha256:)?[0-9a-f]{64}$/

interface Source {
  readonly host: AdoptHost
  readonly image: ImageInspect
}

/**
 * Makes a service's image available in Shoal on the nodes that may run it. A reference with a digest is pulled if
 * possible, because an archive does not carry the digest. Any other is copied from dockerd if one has it: it may exist
 * nowhere else, and its tag may have moved in the registry.
 * @returns the name of the image in Shoal
 * @throws ShoalError `adopt-refused` if a service that runs in Docker would have no image
 */
export async function copyImage(
  service: PlannedService,
  {
    hosts,
    nodes,
    all,
  }: { readonly hosts: readonly AdoptHost[]; readonly nodes: readonly Node[]; readonly all: readonly PlannedService[] },
  deps: AdoptDeps,
): Promise<string> {
  const name = service.spec.TaskTemplate?.ContainerSpec?.Image ?? ''
  const allowed = allowedNodes(withConstraints(service.spec, pinsInShoal(service, all, nodes)), nodes)
  const targets = hosts.filter(({ hostname }) => allowed.includes(hostname))
  const found = await inParallel(hosts, async host => ({ host, image: await inspect(host.docker, name) }))
  const sources = found.filter((each): each is Source => each.image !== undefined)
  const reference = IMAGE_ID.test(name) ? undefined : parseReference(name)
  if (reference?.digest !== undefined || sources.length === 0) {
    const failures = (await inParallel(targets, async host => pull(host, name, deps))).flat()
    if (failures.length === 0 || (sources.length === 0 && service.running === 0)) return name
    if (sources.length === 0)
      throw refusal(`no node has the image ${name}, and ${failures[0] ?? ''}: try --with-registry-auth`)
    deps.report(`  ${failures[0] ?? ''}; copying dockerd's image instead`)
  }
  const repository = reference === undefined ? 'adopted' : familiarRepository(reference.repository)
  const digest = reference === undefined ? name : reference.digest
  const tag = digest === undefined ? (reference?.tag ?? 'latest') : `adopted-${digest.slice(-64, -52)}`
  const architecture = (host: AdoptHost): string | undefined =>
    nodes.find(node => hostnameOf(node) === host.hostname)?.Description?.Platform?.Architecture
  // Copy between hosts one at a time: the data passes through the CLI's machine, and sshd allows ten sessions on a
  // connection.
  const relay = new Limiter(1)
  await inParallel(targets, async target => {
    const source =
      sources.find(({ host }) => host === target) ??
      sources.find(({ host }) => architecture(host) === architecture(target))
    if (source === undefined || isSameImage(await inspect(target.shoal, `${repository}:${tag}`), source.image)) return
    deps.report(`  copying the image ${repository}:${tag} to Shoal on ${target.hostname}`)
    const copy = async (): Promise<string> => load(source, target, deps)
    const id = await (source.host === target ? copy() : relay.run(copy))
    await target.shoal.post(`/images/${id}/tag`, undefined, { repo: repository, tag })
  })
  return digest === undefined ? name : `${repository}:${tag}`
}

async function inspect(api: ApiClient, name: string): Promise<ImageInspect | undefined> {
  return ifFound(api.get(`/images/${name.split('/').map(encodeURIComponent).join('/')}/json`))
}

/** Also compares creation time and layers, because ids differ when dockerd uses the containerd image store. */
function isSameImage(one: ImageInspect | undefined, other: ImageInspect): boolean {
  if (one === undefined) return false
  const fingerprint = ({ Created, RootFS }: ImageInspect): string => [Date.parse(Created ?? ''), RootFS?.Layers].join()
  return one.Id === other.Id || fingerprint(one) === fingerprint(other)
}

/** @returns the reason of a failure; nothing on success */
async function pull(host: AdoptHost, name: string, deps: AdoptDeps): Promise<readonly string[]> {
  if ((await inspect(host.shoal, name)) !== undefined) return []
  deps.report(`  pulling ${name} on ${host.hostname}`)
  try {
    const { repository, tag = 'latest', digest } = parseReference(name)
    const request = { query: { fromImage: repository, tag: digest ?? tag }, signal: deps.signal }
    const headers = await deps.registryHeaders(name)
    await readProgress(await host.shoal.stream('POST', '/images/create', { ...request, headers }))
    return []
  } catch (error) {
    deps.signal.throwIfAborted()
    return [`${host.hostname} cannot pull ${name} (${messageOf(error)})`]
  }
}

/**
 * Copies an image from dockerd to Shoal: locally if both are on one host that has the docker CLI, otherwise through the
 * machine that runs this command. Returns its id in Shoal.
 */
async function load({ host, image }: Source, target: AdoptHost, { signal }: AdoptDeps): Promise<string> {
  const id = image.Id ?? ''
  const script = withArguments(COPY_IMAGE, id, host.sockets.docker, host.sockets.shoal)
  let output = host === target ? await host.run(script) : ''
  if (output.trim() === '') {
    const body = await host.docker.stream('GET', `/images/${id}/get`, { signal })
    try {
      const request = { query: { quiet: true }, body, signal }
      output = await readProgress(await target.shoal.stream('POST', '/images/load', request))
    } finally {
      body.destroy()
    }
  }
  const loaded = /Loaded image ID: (sha256:[0-9a-f]{64})/.exec(output)?.[1]
  if (loaded === undefined) throw refusal(`Shoal on ${target.hostname} did not load the image ${id}: ${output.trim()}`)
  return loaded
}

/** Returns the end of a stream of JSON lines. @throws the error that its last line reports */
async function readProgress(stream: Readable): Promise<string> {
  let tail = ''
  for await (const chunk of stream) tail = (tail + String(chunk)).slice(-TAIL_CHARACTERS)
  const error = /"(?:error|message)":("(?:[^"\\]|\\.)*")/.exec(tail.trim().split('\n').at(-1) ?? '')?.[1]
  if (error !== undefined) throw refusal(JSON.parse(error) as string)
  return tail
}
