import type { VNode } from 'preact'
import type { ServiceRow } from '../../api/dashboard/live.ts'
import type { PortCheckJson } from '../../api/engine/port-check.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { conflictText, uncheckedTexts } from '../../api/swarm/trouble/port-texts.ts'
import { sentence } from '../../api/swarm/trouble/new-trouble.ts'
import { parseBinarySize } from '../../base/human-size.ts'
import { isUpdating } from '../model/health.ts'
import { size } from '../model/format.ts'
import { useDashboard, useHasRole, type Dashboard } from './dashboard.ts'
import { Dialog, Field } from './dialog.tsx'
import { Button, type Children } from './components.tsx'
import { request } from './session.ts'

const NANOCPUS = 1e9

interface ServiceProps {
  readonly service: ServiceRow
}

type ServiceAction = 'scale' | 'pause' | 'resume' | 'restart' | 'rollback'

/**
 * Runs an action on a service. It sends the object version that the page shows, so that another person's change is not
 * overwritten.
 */
async function act(
  { session }: Dashboard,
  { id, version }: ServiceRow,
  action: ServiceAction,
  body: object = {},
): Promise<void> {
  await request(session, 'POST', `/shoal/services/${id}/${action}`, { Version: version, ...body })
}

/** Stores a changed spec, and shows the managers' warnings about it. */
export async function updateSpec(
  { session, showNotice }: Dashboard,
  { id, name }: ServiceRow,
  version: Service['Version'],
  spec: ServiceSpec,
): Promise<void> {
  const answer = await request(session, 'POST', `/services/${id}/update?version=${version?.Index ?? 0}`, spec)
  if (answer?.Warnings?.length) showNotice(`updating ${name}, but ${answer.Warnings.join('; ')}`, true)
}

function actOrNotify(dashboard: Dashboard, ...what: [service: ServiceRow, action: ServiceAction, body?: object]): void {
  act(dashboard, ...what).catch((error: Error) => dashboard.showNotice(error.message, true))
}

export function Scale({ service }: ServiceProps): VNode {
  const dashboard = useDashboard()
  const { name, replicas, mode } = service
  if (!useHasRole('operator') || replicas === undefined) return <span class="dim">{replicas ?? mode}</span>
  const addsWriter = service.writesData === true && replicas === 1
  const scaleTo = (Replicas: number): void => actOrNotify(dashboard, service, 'scale', { Replicas })
  const openScaleDialog = (proposal: number): void =>
    dashboard.showDialog(
      <Dialog
        title={`Scale ${name}`}
        action="Scale"
        onSubmit={async field => {
          if (!/^\d+$/.test(field('replicas'))) throw new Error('The number of replicas must be a whole number.')
          await act(dashboard, service, 'scale', { Replicas: Number(field('replicas')) })
        }}
      >
        <Field name="replicas" label="Replicas (0 stops the service)" value={`${proposal}`} />
        {addsWriter && <p>A second replica may write the same files as the first, which corrupts a database.</p>}
      </Dialog>,
    )
  return (
    <span class="stepper" role="group" aria-label={`Replicas of ${name}`}>
      <button
        type="button"
        aria-label={`Fewer replicas of ${name}`}
        onClick={() => (replicas > 1 ? scaleTo(replicas - 1) : openScaleDialog(0))}
      >
        −
      </button>
      <button
        type="button"
        aria-label={`${replicas}: set the replicas of ${name}`}
        onClick={() => openScaleDialog(replicas)}
      >
        {replicas}
      </button>
      <button
        type="button"
        aria-label={`More replicas of ${name}`}
        onClick={() => (addsWriter ? openScaleDialog : scaleTo)(replicas + 1)}
      >
        +
      </button>
    </span>
  )
}

/** Pause or resume while an update runs, and roll back. */
export function UpdateActions({ service }: ServiceProps): VNode | null {
  const dashboard = useDashboard()
  if (!useHasRole('operator')) return null
  const { name, update, rollback } = service
  const isPaused = update?.state.endsWith('paused') === true
  const rollBack =
    rollback &&
    ((ports: PortCheckJson) => (
      <Dialog
        title={`Roll back ${name}?`}
        action="Roll back"
        onSubmit={async () => act(dashboard, service, 'rollback', { To: rollback.to })}
      >
        <p>
          It returns to {rollback.to === 'last-good' ? 'the last version that ran well' : 'its previous configuration'},
          with the image <code>{rollback.image}</code>.{rollback.to === 'last-good' && ' The number of replicas stays.'}
        </p>
        {rollback.changes && (
          <div>
            <h3>What changes</h3>
            <ul class="plain-list">
              {rollback.changes.map(line => (
                <li>{line}</li>
              ))}
            </ul>
            {rollback.changes.length === 0 && <p class="dim">No image, variable, mount or limit differs.</p>}
          </div>
        )}
        {[...ports.Conflicts.map(conflictText), ...uncheckedTexts(ports)].map(text => (
          <p class="warning">{sentence(text)}</p>
        ))}
      </Dialog>
    ))
  const review = async (): Promise<void> => {
    const body = { Rollback: { Service: service.id, To: rollback?.to } }
    const ports = await request(dashboard.session, 'POST', '/shoal/ports/check', body)
    if (rollBack) dashboard.showDialog(rollBack(ports))
  }
  return (
    <>
      {isUpdating(service) && (
        <Button
          icon={isPaused ? 'play' : 'pause'}
          onClick={() => actOrNotify(dashboard, service, isPaused ? 'resume' : 'pause')}
        >
          {isPaused ? 'Resume' : 'Pause'}
        </Button>
      )}
      {rollBack && (
        <Button
          icon="undo"
          onClick={() => void review().catch((error: Error) => dashboard.showNotice(error.message, true))}
        >
          Roll back…
        </Button>
      )}
    </>
  )
}

export function Restart({ service }: ServiceProps): VNode | null {
  const dashboard = useDashboard()
  const dialog = (
    <Dialog
      title={`Restart ${service.name}?`}
      action="Restart"
      onSubmit={async () => act(dashboard, service, 'restart')}
    >
      <p>Its tasks are replaced in a rolling update.</p>
    </Dialog>
  )
  return useHasRole('operator') ? <Button onClick={() => dashboard.showDialog(dialog)}>Restart…</Button> : null
}

/** A button that opens the form for a service's image and resources. */
export function Edit({
  service,
  isPrimary,
  children,
}: ServiceProps & Children & { readonly isPrimary?: boolean }): VNode | null {
  const { session, showDialog, showNotice } = useDashboard()
  if (!useHasRole('admin')) return null
  const open = (): void => {
    request(session, 'GET', `/services/${service.id}`).then(
      whole => showDialog(<EditDialog service={service} whole={whole} />),
      (error: Error) => showNotice(error.message, true),
    )
  }
  return (
    <Button isPrimary={isPrimary} onClick={open}>
      {children}
    </Button>
  )
}

/** `service` is the dashboard's summary, and `whole` the full service object from the API. */
function EditDialog({ service, whole: { Spec, Version } }: ServiceProps & { readonly whole: Service }): VNode {
  const dashboard = useDashboard()
  const { ContainerSpec, Resources } = Spec?.TaskTemplate ?? {}
  const shownBytes = (bytes = 0): string => (bytes === 0 ? '' : size(bytes))
  const shownCpus = (nanocpus = 0): string => (nanocpus === 0 ? '' : `${nanocpus / NANOCPUS}`)
  const save = async (field: (name: string) => string): Promise<void> => {
    const resources = (kind: 'Limits' | 'Reservations'): object => {
      const old = Resources?.[kind]
      const [memory, cpus] = [field(`memory${kind}`), field(`cpus${kind}`)]
      // The displayed size is rounded, so keep the exact value if the field was not edited.
      const MemoryBytes =
        memory === shownBytes(old?.MemoryBytes) ? old?.MemoryBytes : memory === '' ? 0 : readBytes(memory)
      return { ...old, MemoryBytes, NanoCPUs: Math.round(readNumber(cpus) * NANOCPUS) }
    }
    const Image = field('image') === service.image ? ContainerSpec?.Image : field('image')
    const TaskTemplate = {
      ...Spec?.TaskTemplate,
      ContainerSpec: { ...ContainerSpec, Image },
      Resources: { ...Resources, Limits: resources('Limits'), Reservations: resources('Reservations') },
    }
    await updateSpec(dashboard, service, Version, { ...Spec, TaskTemplate })
  }
  const { Limits, Reservations } = Resources ?? {}
  return (
    <Dialog title={`Edit ${service.name}`} action="Update" onSubmit={save}>
      <div class="fields">
        <Field name="memoryLimits" label="Memory limit" value={shownBytes(Limits?.MemoryBytes)} hint="none" />
        <Field
          name="memoryReservations"
          label="Memory reservation"
          value={shownBytes(Reservations?.MemoryBytes)}
          hint="none"
        />
        <Field name="cpusLimits" label="CPU limit" value={shownCpus(Limits?.NanoCPUs)} hint="none" />
        <Field name="cpusReservations" label="CPU reservation" value={shownCpus(Reservations?.NanoCPUs)} hint="none" />
      </div>
      <Field name="image" label="Image" value={service.image} />
      <p class="dim">
        Its tasks are replaced in a rolling update.
        {service.stack !== '' &&
          ` The next deployment of the stack ${service.stack} overwrites this, so change its file too.`}
      </p>
    </Dialog>
  )
}

function readBytes(text: string): number {
  const bytes = parseBinarySize(text.replace(/,(?=\d{1,2}\D*$)/, '.'))
  if (bytes === undefined) throw new Error(`"${text}" is not a size such as 512 MiB or 2g.`)
  return bytes
}

function readNumber(text: string): number {
  if (!/^\d*([.,]\d+)?$/.test(text)) throw new Error(`"${text}" is not a number of CPUs such as 0.5.`)
  return Number(text.replace(',', '.'))
}
