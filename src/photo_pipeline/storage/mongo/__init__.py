"""The stores in MongoDB. Each of their methods may raise StoreUnavailableError."""
