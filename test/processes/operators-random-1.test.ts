import { testRandomSequences } from './operators-random.fixture.ts'

testRandomSequences(1)
