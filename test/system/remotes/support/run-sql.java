import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;

/** Runs the statements of an SQL file in a Flink cluster within this process, on loopback. */
class RunSql {
  public static void main(String[] args) throws Exception {
    var configuration = new Configuration();
    configuration.setString("parallelism.default", "1");
    var hostKeys = "rest.address rest.bind-address jobmanager.rpc.address jobmanager.bind-host "
        + "taskmanager.host taskmanager.bind-host";
    for (var key : hostKeys.split(" ")) configuration.setString(key, "127.0.0.1");
    var tables = TableEnvironment.create(configuration);
    for (var statement : Files.readString(Path.of(args[0])).split(";")) {
      if (!statement.isBlank()) tables.executeSql(statement).await();
    }
  }
}
