import { DJANGO } from './django/django.ts'
import { testFramework } from './trial/trial.ts'

testFramework(DJANGO)
