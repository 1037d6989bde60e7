import type { Views } from '../dashboard/page/dashboard.ts'
import { AlertsView } from './alerts/page.tsx'
import { RoutesView } from './ingress/page.tsx'
import { SearchView } from './kept-logs/page.tsx'
import { VolumeView } from './volumes/page/volume.tsx'
import { VolumesView } from './volumes/page/volumes.tsx'

/** The features' views of the dashboard. */
export const FEATURE_VIEWS: Views = {
  alerts: [AlertsView, 'alerts'],
  routes: [RoutesView, 'routes'],
  search: [SearchView, 'logs'],
  volume: [VolumeView, 'volumes'],
  volumes: [VolumesView, 'volumes'],
}
