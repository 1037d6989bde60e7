import { compareClusters } from './differential/compare-clusters.ts'

compareClusters('services')
