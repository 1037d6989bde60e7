import type { Config, EndpointPortConfig } from '../../api/engine/swarm-json.ts'
import { type ApiClient, isOutOfSequence } from '../../client/api-client.ts'
import { refusal } from './requests.ts'

/** Label of a record's config, with its `MoveState` as JSON: the data of a config cannot change, but its labels can. */
const STATE_LABEL = 'shoal.adopt.state'
const FORMAT = 1

/**
 * Progress of a move. To Shoal: `stopping` in Docker, `starting` in Shoal, `adopted`. Back: `returning` (stopping in
 * Shoal), `restarting` in Docker. Docker's copy of the volumes is current in `stopping` and `restarting`, Shoal's in
 * the other phases. The current copy switches only while no container of either engine uses the volumes.
 */
export type Phase = 'stopping' | 'starting' | 'adopted' | 'returning' | 'restarting'

export interface MoveState {
  readonly phase: Phase
  /** Host names by service name: the nodes that have its data. Services without local data are absent. */
  readonly nodes: Readonly<Record<string, readonly string[]>>
}

/** The replicas and ports of a Docker service, saved before it is parked (left without tasks and ports). */
export interface SavedService {
  readonly id: string
  readonly name: string
  /** Absent for a global service. 0 for a one-shot service that has ended, which must not run again. */
  readonly replicas?: number
  readonly ports: readonly EndpointPortConfig[]
  /** Number of tasks that ran before the move: as many must run after it. */
  readonly running: number
}

export interface MoveContent {
  readonly stacks: readonly string[]
  readonly services: readonly SavedService[]
  readonly volumes: readonly string[]
}

/** The journal of one group of services, kept as a config in the Docker swarm from the first change on. */
export interface MoveRecord extends MoveContent, MoveState {
  readonly config: Config
}

export function isRecord({ Spec }: Config): boolean {
  return Spec?.Labels?.[STATE_LABEL] !== undefined
}

/** @throws ShoalError `adopt-refused` for a record of a later version */
export function parseRecord(config: Config): MoveRecord {
  const { Name = '', Data = '', Labels } = config.Spec ?? {}
  const content = JSON.parse(Buffer.from(Data, 'base64').toString()) as MoveContent & { readonly format: number }
  if (content.format !== FORMAT) throw refusal(`a later version of Shoal wrote the config ${Name}: use that version`)
  return { ...content, ...(JSON.parse(Labels?.[STATE_LABEL] ?? '') as MoveState), config }
}

export async function createRecord(docker: ApiClient, content: MoveContent, state: MoveState): Promise<MoveRecord> {
  const { ID } = await docker.post('/configs/create', {
    // Two simultaneous runs derive the same name, so the second fails here: config names must be unique.
    Name: `shoal-adopt-${content.services.map(({ id }) => id).sort()[0] ?? ''}`,
    Labels: { [STATE_LABEL]: JSON.stringify(state) },
    Data: Buffer.from(JSON.stringify({ format: FORMAT, ...content })).toString('base64'),
  })
  return parseRecord(await docker.get(`/configs/${ID}`))
}

/**
 * Updates the move's state by compare-and-swap on the config's version. A run that resumes a move calls this first, so
 * an earlier run still in progress fails at its next phase, before it starts anything.
 */
export async function updateRecord(
  docker: ApiClient,
  record: MoveRecord,
  change: Partial<MoveState>,
): Promise<MoveRecord> {
  const { ID = '', Version, Spec } = record.config
  const state: MoveState = { phase: record.phase, nodes: record.nodes, ...change }
  const Labels = { [STATE_LABEL]: JSON.stringify(state) }
  await docker
    .post(`/configs/${ID}/update`, { ...Spec, Labels }, { version: Version?.Index })
    .catch((error: unknown) => {
      if (!isOutOfSequence(error)) throw error
      throw refusal(`another run of swarm adopt has taken over ${record.stacks.join(', ')}: let it finish`)
    })
  return parseRecord(await docker.get(`/configs/${ID}`))
}

export async function removeRecord(docker: ApiClient, { config }: MoveRecord): Promise<void> {
  await docker.delete(`/configs/${config.ID ?? ''}`)
}
