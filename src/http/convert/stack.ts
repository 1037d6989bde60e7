import type { NetworkCreateRequest } from '../../api/engine/engine-json.ts'
import type {
  Stack as StackJson,
  StackChange as StackChangeJson,
  StackCommit as StackCommitJson,
  StackOrigin as StackOriginJson,
  StackDeployed,
  StackDeployRequest,
  StackFieldChange,
  StackObjectKind,
  StackPlan,
  StackRevision as StackRevisionJson,
} from '../../api/engine/stack-json.ts'
import { serviceOwner, type PortCheckJson } from '../../api/engine/port-check.ts'
import { portCheckToJson } from '../../api/swarm/host/taken-ports.ts'
import { conflictText, uncheckedTexts } from '../../api/swarm/trouble/port-texts.ts'
import { make } from '../../api/codec/codec.ts'
import type { ObjectSpec } from '../../api/generated/control.ts'
import { DECRYPTED_LABEL, isDecryptedField } from '../../api/swarm/labels/decrypted-label.ts'
import type {
  Stack,
  StackBlob,
  StackCommit,
  StackOrigin,
  StackRevision,
  SyncInputs,
} from '../../api/generated/objects.ts'
import type { NetworkSpec, ServiceSpec } from '../../api/generated/specs.ts'
import type { ChangeStackResponse, StackChange, StackContent } from '../../api/generated/stacks.ts'
import { asWritten } from '../../api/swarm/secret-variables.ts'
import { ShoalError } from '../../base/errors.ts'
import { adjustForVersion } from './adjust-for-version.ts'
import { clusterVolumeSpecFromJson, clusterVolumeSpecToJson } from './cluster-volume.ts'
import { metaToJson } from './common.ts'
import { fieldChanges } from './field-changes.ts'
import { timeText } from './json-value.ts'
import { networkSpecFromJson, networkToJson } from './network.ts'
import { configSpecFromJson, configToJson, secretSpecFromJson, secretToJson } from './secret.ts'
import { serviceSpecFromJson, serviceSpecToJson } from './service-spec.ts'
import type { ApiVersion } from '../server/api-version.ts'
import { outcomeToJson } from './service.ts'

const SUBJECT_LENGTH_MAX = 400
const ORIGIN_LENGTH_MAX = 65_536

/** @throws ShoalError `bad-parameter`, `invalid-json` */
export function stackContentFromJson(json: StackDeployRequest, version: ApiVersion): StackContent {
  return {
    networks: (json.Networks ?? []).map(networkSpecFromJson),
    secrets: (json.Secrets ?? []).map(secretSpecFromJson),
    configs: (json.Configs ?? []).map(configSpecFromJson),
    clusterVolumes: (json.Volumes ?? []).map(clusterVolumeSpecFromJson),
    services: (json.Services ?? []).map(service =>
      withAuth(serviceSpecFromJson(adjustForVersion(service, version)), json.RegistryAuth?.[service.Name ?? ''] ?? ''),
    ),
    skippedServices: json.SkippedServices ?? [],
    file: json.File ?? '',
    ...(json.Commit !== undefined && { commit: commitFromJson(json.Commit) }),
    ...(json.Commit?.Inputs && { inputs: inputsFromJson(json.Commit.Inputs) }),
    ...(json.Origin && { origin: originFromJson(json.Origin) }),
  }
}

function commitFromJson({ ID = '', Subject = '' }: Partial<StackCommitJson>): StackCommit {
  if (/^[0-9a-f]{7,64}$/.test(ID) && Subject.length <= SUBJECT_LENGTH_MAX) return { id: ID, subject: Subject }
  const message = `Commit needs an ID of hexadecimal digits, and a Subject of at most ${SUBJECT_LENGTH_MAX} characters`
  throw new ShoalError('invalid-argument', 'bad-parameter', message)
}

function inputsFromJson(json: NonNullable<StackCommitJson['Inputs']>): SyncInputs {
  if (JSON.stringify(json).length <= ORIGIN_LENGTH_MAX) return { files: json.Files ?? [], digests: json.Digests ?? [] }
  throw new ShoalError('invalid-argument', 'bad-parameter', `Inputs is longer than ${ORIGIN_LENGTH_MAX} characters`)
}

function originFromJson(json: Partial<StackOriginJson>): StackOrigin {
  if (JSON.stringify(json).length > ORIGIN_LENGTH_MAX)
    throw new ShoalError('invalid-argument', 'bad-parameter', `Origin is longer than ${ORIGIN_LENGTH_MAX} characters`)
  const { Repository: repository, Folder: folder, Commit: commit, Modified: isModified, Person: person } = json
  return make('StackOrigin', {
    repository,
    folder,
    commit,
    isModified,
    person,
    variables: json.Variables,
    subject: json.Subject,
  })
}

function originToJson(origin: StackOrigin): StackOriginJson {
  const { repository, folder, commit, subject, isModified, person, variables } = origin
  return {
    Repository: repository,
    Folder: folder,
    Commit: commit,
    ...(subject && { Subject: subject }),
    Modified: isModified,
    Person: person,
    Variables: variables,
  }
}

export function commitToJson({ id, subject }: StackCommit): StackCommitJson {
  return { ID: id, Subject: subject }
}

function withAuth(spec: ServiceSpec, registryAuth: string): ServiceSpec {
  if (registryAuth === '' || spec.task?.container === undefined) return spec
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, registryAuth } } }
}

export function planToJson(name: string, plan: ChangeStackResponse): StackPlan {
  const { planId, revision, changes, watched, newVolumes, target } = plan
  const ports = portCheckToJson(plan.ports ?? { conflicts: [], unchecked: [] })
  const volumes = newVolumes?.volumes.map(({ name: Name, nodeId, hostname, exists }) => ({
    Name,
    NodeID: nodeId,
    Hostname: hostname,
    Exists: exists,
  }))
  return {
    ID: planId,
    Name: name,
    Revision: revision,
    ...changesToJson(withPortProblems(changes, ports)),
    ...(ports.Conflicts.length + ports.Unchecked.length > 0 && { Ports: ports }),
    ...(volumes !== undefined && { NewVolumes: volumes }),
    ...(watched === true && { Watched: true }),
    ...(target && { Target: { Revision: target.number, Commit: target.commit && commitToJson(target.commit) } }),
  }
}

/** Lists conflicts as problems of their services, so that every client which shows a plan shows them. */
function withPortProblems(changes: readonly StackChange[], ports: PortCheckJson): readonly StackChange[] {
  const first = changes.find(({ action, after }) => action !== 'none' && after?.service?.endpoint?.ports.length)
  return changes.map(change => {
    if (change.kind !== 'service') return change
    const conflicts = ports.Conflicts.filter(({ Owner }) => Owner === serviceOwner(change.name)).map(conflictText)
    return {
      ...change,
      problems: [...change.problems, ...conflicts, ...(change === first ? uncheckedTexts(ports) : [])],
    }
  })
}

export function deployedToJson(name: string, { revision, changes }: ChangeStackResponse): StackDeployed {
  const services = changes.filter(({ kind, action }) => kind === 'service' && action !== 'remove')
  return {
    Name: name,
    Revision: revision,
    ...changesToJson(changes),
    Services: services.map(service => ({ ID: service.id, Name: service.name })),
  }
}

function changesToJson(changes: readonly StackChange[]): Pick<StackPlan, 'HasChanges' | 'Changes'> {
  return { HasChanges: changes.some(({ action }) => action !== 'none'), Changes: changes.map(stackChangeToJson) }
}

export function stackChangeToJson(change: StackChange): StackChangeJson {
  const { kind, action, name, restarts, placements, problems, volumes, dataChanged } = change
  const what = kind === 'service' ? 'Secrets and configs' : 'Data'
  // Changed config data is shown if the change includes it, as in a plan. A diff of revisions has no config data.
  const isShown = kind === 'config' && (change.after?.config?.data.length ?? 0) > 0
  const hidden = isShown || !dataChanged ? [] : [{ Path: what, Before: '(hidden)', After: '(hidden, other)' }]
  return {
    Kind: kind === 'clustervolume' ? 'volume' : (kind as StackObjectKind),
    Name: name,
    Action: action,
    Fields: [...shownChanges(change), ...hidden],
    ...(restarts === 0 ? {} : { Restarts: restarts }),
    ...(placements.length === 0
      ? {}
      : { Nodes: placements.map(({ hostname, tasks }) => ({ Hostname: hostname, Tasks: tasks })) }),
    ...(volumes.length === 0 ? {} : { Volumes: volumes }),
    ...(problems.length === 0 ? {} : { Problems: problems }),
  }
}

/** The changed fields, with values from encrypted files hidden. */
function shownChanges({ before, after }: StackChange): readonly StackFieldChange[] {
  const labels = [before, after].map(
    spec => (spec?.service ?? spec?.config ?? spec?.secret)?.annotations?.labels[DECRYPTED_LABEL],
  )
  return fieldChanges(specToJson(before), specToJson(after)).map(field =>
    labels.some(label => isDecryptedField(field.Path, label))
      ? { Path: field.Path, Before: '(hidden)', After: '(hidden, other)' }
      : field,
  )
}

function specToJson(spec: ObjectSpec | undefined): unknown {
  if (spec?.service !== undefined) {
    const json = serviceSpecToJson(spec.service)
    const ContainerSpec = asWritten(json.TaskTemplate?.ContainerSpec)
    return { ...json, Name: undefined, TaskTemplate: { ...json.TaskTemplate, ContainerSpec } }
  }
  if (spec?.network !== undefined) return { ...networkRequestToJson(spec.network), Name: undefined }
  if (spec?.clustervolume !== undefined) return { ...clusterVolumeSpecToJson(spec.clustervolume), Name: undefined }
  if (spec?.secret !== undefined)
    return { ...secretToJson(make('Secret', { spec: spec.secret })).Spec, Name: undefined }
  if (spec?.config === undefined) return undefined
  const data = Buffer.from(spec.config.data).toString('utf8')
  return { ...configToJson(make('Config', { spec: spec.config })).Spec, Name: undefined, Data: data }
}

function networkRequestToJson(spec: NetworkSpec): NetworkCreateRequest {
  const { Name, Driver, Internal, Attachable, EnableIPv6, IPAM, Options, Labels } = networkToJson(
    make('Network', { spec }),
  )
  return { Name, Driver, Internal, Attachable, EnableIPv6, IPAM, Options, Labels }
}

export function revisionToJson(revision: StackRevision): StackRevisionJson {
  const blob = ({ id, annotations }: StackBlob): ReturnType<typeof secretToJson> => ({
    ID: id,
    Spec: { Name: annotations?.name ?? '', Labels: annotations?.labels ?? {} },
  })
  return {
    ...revisionHeadToJson(revision),
    Networks: revision.networks.map(networkRequestToJson),
    Secrets: revision.secrets.map(blob),
    Configs: revision.configs.map(blob),
    Services: revision.services.map(serviceSpecToJson),
  }
}

/** The stack's revisions, newest first, without the specs of their services, networks, secrets and configs. */
export function stackRevisionsToJson({ revisions }: Stack): StackJson['Revisions'] {
  return revisions.toReversed().map(revisionHeadToJson)
}

function revisionHeadToJson(revision: StackRevision): StackJson['Revisions'][number] {
  const { number, createdAtMs, client, message, file, commit, origin, unconfirmed, unapproved } = revision
  return {
    Number: number,
    CreatedAt: timeText(createdAtMs),
    Client: client,
    Message: message,
    File: file,
    ...(commit !== undefined && { Commit: commitToJson(commit) }),
    ...(origin !== undefined && { Origin: originToJson(origin) }),
    Outcome: outcomeToJson(revision.outcome),
    OnFailure: revision.onFailure && (revision.onFailure.removesNewStack ? 'rollback-or-remove' : 'rollback'),
    RollbackNote: revision.rollbackNote,
    Cause: revision.cause,
    RollbackTo: revision.rollbackTo,
    ...(revision.person && { Person: revision.person }),
    ...(revision.rotations.length > 0 && { Rotations: revision.rotations }),
    ...(revision.isRotation && { IsRotation: true }),
    ...(unconfirmed === true && { Unconfirmed: true }),
    ...(unapproved === true && { Unapproved: true }),
  }
}

export function stackUpdatedAt(stack: Stack | undefined): { readonly UpdatedAt?: string } {
  return stack === undefined ? {} : { UpdatedAt: metaToJson(stack.meta).UpdatedAt }
}
