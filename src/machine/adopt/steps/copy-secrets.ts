/** Copies secrets to Shoal. Their data is only ever in memory, in the SSH connection and in one request body. */
import { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'
import type { Secret } from '../../../api/engine/swarm-json.ts'
import type { AdoptHost, AdoptDeps, Clusters } from '../adopt-host.ts'
import { SOURCE_LABEL } from '../plan/obstacles.ts'
import { hostnameOf } from '../plan/placement.ts'
import { ifFound, refusal, waitFor } from '../requests.ts'
import { SECRET_READER, type Survey } from '../survey.ts'
import { TEXT as PROGRAM_FOLDERS } from '../../scripts/program-folders.sh.js'

/** Lifetime of the task that reads secrets, so that it ends even if this command is killed. */
const READER_SECONDS = 900
/** Two blocks of zeros end a tar archive. */
const EMPTY_TAR_BYTES = 1024

/** Data of secrets by name; `read`: to be read from a task. */
export type SecretSources = ReadonlyMap<string, Buffer | 'read'>

/** Whether Shoal needs the secret's data. The data of a secret with a driver comes from that plugin. */
export function needsData({ Spec }: Secret, { shoal }: Survey): boolean {
  return (Spec?.Driver?.Name ?? '') === '' && shoal?.secrets.some(each => each.Spec?.Name === Spec?.Name) !== true
}

/** A templated secret cannot be read through a task, which sees only the expanded text. */
export function isReadable({ Spec }: Secret): boolean {
  return (Spec?.Templating?.Name ?? '') === ''
}

/** Creates those of the secrets that Shoal lacks and that have a source. */
export async function copySecrets(
  clusters: Clusters,
  survey: Survey,
  { secrets, sources }: { readonly secrets: readonly Secret[]; readonly sources: SecretSources },
  deps: AdoptDeps,
): Promise<void> {
  await ifFound(clusters.docker.delete(`/services/${SECRET_READER}`))
  const missing = secrets.filter(({ Spec }) => survey.shoal?.secrets.every(each => each.Spec?.Name !== Spec?.Name))
  const create = async ({ ID, Spec }: Secret, Data: string | undefined): Promise<void> => {
    await clusters.shoal.post('/secrets/create', { ...Spec, Labels: { ...Spec?.Labels, [SOURCE_LABEL]: ID }, Data })
  }
  const toRead: Secret[] = []
  for (const secret of missing) {
    const source = sources.get(secret.Spec?.Name ?? '')
    if (source === 'read') toRead.push(secret)
    else if (source !== undefined || !needsData(secret, survey)) await create(secret, source?.toString('base64'))
  }
  if (toRead.length === 0) return
  const node = survey.docker.nodes.find(({ Spec }) => Spec?.Availability === 'active')
  const host = clusters.hosts.find(({ hostname }) => hostname === hostnameOf(node))
  if (host === undefined) throw refusal('no node is active, so no task can read secrets: use --secret NAME=FILE')
  deps.report(`Reading ${toRead.length} secret(s) with a task on ${host.hostname}`)
  try {
    const pid = await startReader(clusters, host, toRead, deps)
    for (const [at, secret] of toRead.entries())
      await create(secret, (await host.run(`base64 -w0 /proc/${pid}/root/secrets/${at}`)).trim())
  } finally {
    await ifFound(clusters.docker.delete(`/services/${SECRET_READER}`))
    // Ignore failures: dockerd may refuse while the container is stopping, and the image is empty anyway.
    await host.docker.delete(`/images/${SECRET_READER}`, { force: true }).catch(() => undefined)
  }
}

/**
 * Starts a task that mounts the secrets and sleeps. It runs the host's own `sleep` in an empty image, so it needs no
 * registry, and no foreign program sees the secrets.
 * @returns the process id on the host
 */
async function startReader(
  { docker }: Clusters,
  host: AdoptHost,
  secrets: readonly Secret[],
  deps: AdoptDeps,
): Promise<number> {
  const imported = await host.docker.stream('POST', '/images/create', {
    query: { fromSrc: '-', repo: SECRET_READER },
    body: Readable.from([Buffer.alloc(EMPTY_TAR_BYTES)]),
  })
  await finished(imported.resume())
  const image = await host.docker.get(`/images/${SECRET_READER}/json`)
  const folders = await host.run(PROGRAM_FOLDERS)
  const { ID } = await docker.post('/services/create', {
    Name: SECRET_READER,
    TaskTemplate: {
      ContainerSpec: {
        Image: image.Id,
        Command: ['/bin/sleep', String(READER_SECONDS)],
        StopSignal: 'SIGKILL',
        Mounts: folders
          .trim()
          .split('\n')
          .map(path => ({ Type: 'bind', Source: path, Target: path, ReadOnly: true })),
        Secrets: secrets.map((secret, at) => ({
          SecretID: secret.ID,
          SecretName: secret.Spec?.Name,
          File: { Name: `/secrets/${at}`, UID: '0', GID: '0', Mode: 0o400 },
        })),
      },
      RestartPolicy: { Condition: 'none' },
      Placement: { Constraints: [`node.hostname==${host.hostname}`] },
    },
  })
  let pid = 0
  await waitFor(deps, deps.timeoutMs, async () => {
    const [task] = await docker.get('/tasks', { filters: JSON.stringify({ service: [ID] }) })
    const { State, Err = '', ContainerStatus } = task?.Status ?? {}
    if (State === 'failed' || State === 'rejected')
      throw refusal(`the task that reads secrets failed (${Err}): use --secret NAME=FILE`)
    pid = State === 'running' ? Number(ContainerStatus?.PID ?? 0) : 0
    return pid > 0 ? [] : [`the task that reads secrets is ${State ?? 'new'}`]
  })
  return pid
}
