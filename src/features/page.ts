import type { Views } from '../dashboard/page/dashboard.ts'
import { AccessView } from './access/page.tsx'
import { AlertsView } from './alerts/page.tsx'
import { RequestsView } from './ingress/page/requests.tsx'
import { RoutesView } from './ingress/page/routes.tsx'
import { SearchView } from './kept-logs/page.tsx'
import { VolumeView } from './volumes/page/volume.tsx'
import { VolumesView } from './volumes/page/volumes.tsx'

/** The features' views of the dashboard. */
export const FEATURE_VIEWS: Views = {
  access: [AccessView, 'access'],
  alerts: [AlertsView, 'alerts'],
  requests: [RequestsView, 'routes'],
  routes: [RoutesView, 'routes'],
  search: [SearchView, 'logs'],
  volume: [VolumeView, 'volumes'],
  volumes: [VolumesView, 'volumes'],
}
