nodeLinker: node-modules
enableTelemetry: false
npmMinimalAgeGate: 0
