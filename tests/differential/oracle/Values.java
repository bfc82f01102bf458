import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.math.BigDecimal;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.hive.common.type.HiveChar;
import org.apache.hadoop.hive.common.type.HiveDecimal;
import org.apache.hadoop.hive.serde2.objectinspector.ListObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.MapObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.ObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.PrimitiveObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.StructField;
import org.apache.hadoop.hive.serde2.objectinspector.StructObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.BinaryObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.BooleanObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.ByteObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.DoubleObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.FloatObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.IntObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.LongObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.ShortObjectInspector;
import org.apache.hadoop.io.Text;

/**
 * Values as bytes, so that equal bytes are equal values, whoever wrote them.
 *
 * A value is 0 for null, else 1 and: a byte for booleans, 8 bytes for whole numbers, 4 or 8 for floating ones (one NaN), the
 * day since 1970 that is shown in 8, the microsecond since 1970 that is shown in 8; text, bytes and decimals (without trailing
 * zeros) with their length in 4; lists and maps with their number of items in 4. Maps are sorted by the bytes of their keys.
 */
class Values {
    byte[] bytes = new byte[1 << 12];
    int length;

    void clear() {
        length = 0;
    }

    /** A row's or struct's fields, without a mark of its own. */
    void fields(Object data, ObjectInspector inspector) {
        StructObjectInspector struct = (StructObjectInspector) inspector;
        for (StructField field : struct.getAllStructFieldRefs()) {
            value(struct.getStructFieldData(data, field), field.getFieldObjectInspector());
        }
    }

    private void value(Object data, ObjectInspector inspector) {
        if (data == null) {
            number(0, 1);
            return;
        }
        // Lazy objects know only when asked that they are null.
        int start = length;
        number(1, 1);
        boolean isNull = switch (inspector.getCategory()) {
            case PRIMITIVE -> !primitive(data, (PrimitiveObjectInspector) inspector);
            case LIST -> !list(((ListObjectInspector) inspector).getList(data), (ListObjectInspector) inspector);
            case MAP -> !map(((MapObjectInspector) inspector).getMap(data), (MapObjectInspector) inspector);
            case STRUCT -> {
                fields(data, inspector);
                yield false;
            }
            default -> throw new UnsupportedOperationException(inspector.getTypeName());
        };
        if (isNull) {
            length = start;
            number(0, 1);
        }
    }

    private boolean list(List<?> items, ListObjectInspector inspector) {
        if (items == null) {
            return false;
        }
        number(items.size(), 4);
        for (Object item : items) {
            value(item, inspector.getListElementObjectInspector());
        }
        return true;
    }

    private boolean map(Map<?, ?> entries, MapObjectInspector inspector) {
        if (entries == null) {
            return false;
        }
        List<byte[]> pairs = new ArrayList<>();
        for (Map.Entry<?, ?> entry : entries.entrySet()) {
            Values pair = new Values();
            pair.value(entry.getKey(), inspector.getMapKeyObjectInspector());
            pair.value(entry.getValue(), inspector.getMapValueObjectInspector());
            pairs.add(Arrays.copyOf(pair.bytes, pair.length));
        }
        pairs.sort(Arrays::compareUnsigned);
        number(pairs.size(), 4);
        pairs.forEach(pair -> append(pair, pair.length));
        return true;
    }

    private boolean primitive(Object data, PrimitiveObjectInspector inspector) {
        switch (inspector.getPrimitiveCategory()) {
            case BOOLEAN -> number(((BooleanObjectInspector) inspector).get(data) ? 1 : 0, 1);
            case BYTE -> number(((ByteObjectInspector) inspector).get(data), 8);
            case SHORT -> number(((ShortObjectInspector) inspector).get(data), 8);
            case INT -> number(((IntObjectInspector) inspector).get(data), 8);
            case LONG -> number(((LongObjectInspector) inspector).get(data), 8);
            case FLOAT -> number(Float.floatToIntBits(((FloatObjectInspector) inspector).get(data)), 4);
            case DOUBLE -> number(Double.doubleToLongBits(((DoubleObjectInspector) inspector).get(data)), 8);
            case STRING, VARCHAR -> {
                Object writable = inspector.getPrimitiveWritableObject(data);
                if (writable instanceof Text text) {
                    // A client gets the decoded string.
          text(text.toString());
                } else {
                    text(String.valueOf(inspector.getPrimitiveJavaObject(data)));
                }
            }
            case CHAR -> {
                HiveChar value = (HiveChar) inspector.getPrimitiveJavaObject(data);
                if (value == null) {
                    return false;
                }
                text(value.getPaddedValue());
            }
            case BINARY -> {
                byte[] value = ((BinaryObjectInspector) inspector).getPrimitiveJavaObject(data);
                if (value == null) {
                    return false;
                }
                text(value, value.length);
            }
            case DECIMAL -> {
                HiveDecimal value = (HiveDecimal) inspector.getPrimitiveJavaObject(data);
                if (value == null) {
                    return false;
                }
                BigDecimal number = value.bigDecimalValue();
                text(number.signum() == 0 ? "0" : number.stripTrailingZeros().toPlainString());
            }
            // Dates, times, and the times with a zone that Hive 2 does not know.
            default -> {
                Object value = inspector.getPrimitiveJavaObject(data);
                if (value == null) {
                    return false;
                }
                number(Times.shown(value), 8);
            }
        }
        return true;
    }

    private void text(String text) {
        byte[] utf8 = text.getBytes(java.nio.charset.StandardCharsets.UTF_8);
        text(utf8, utf8.length);
    }

    private void text(byte[] text, int size) {
        number(size, 4);
        append(text, size);
    }

    private void append(byte[] more, int size) {
        room(size);
        System.arraycopy(more, 0, bytes, length, size);
        length += size;
    }

    private void number(long value, int size) {
        room(size);
        for (int shift = 8 * (size - 1); shift >= 0; shift -= 8) {
            bytes[length++] = (byte) (value >> shift);
        }
    }

    private void room(int size) {
        if (length + size > bytes.length) {
            bytes = Arrays.copyOf(bytes, 2 * (length + size));
        }
    }

    /** Days and microseconds since 1970 of what is shown, counted without a gap in 1582, whatever Hive holds them in. */
    static class Times {
        private static final ClassValue<MethodHandle> DAYS = handle("toEpochDay", int.class);
        private static final ClassValue<MethodHandle> SECONDS = handle("toEpochSecond", long.class);
        private static final ClassValue<MethodHandle> NANOS = handle("getNanos", int.class);

        static long shown(Object value) {
            if (value instanceof java.sql.Date date) {
                return day(date);
            }
            if (value instanceof java.sql.Timestamp time) {
                long clock = time.getHours() * 3_600L + time.getMinutes() * 60L + time.getSeconds();
                return micros(day(time) * 86_400 + clock, time.getNanos());
            }
            try {
                Class<?> type = value.getClass();
                if (type.getSimpleName().equals("Date")) {
                    return (int) DAYS.get(type).invoke(value);
                }
                return micros((long) SECONDS.get(type).invoke(value), (int) NANOS.get(type).invoke(value));
            } catch (Throwable error) {
                throw new IllegalStateException(error);
            }
        }

        /** No calendar without a gap has a 29th of February 1500: there it is the day after the 28th. */
        private static long day(java.util.Date shown) {
            return LocalDate.of(shown.getYear() + 1900, shown.getMonth() + 1, 1).toEpochDay() + shown.getDate() - 1;
        }

        private static long micros(long seconds, int nanos) {
            return seconds * 1_000_000 + nanos / 1_000;
        }

        private static ClassValue<MethodHandle> handle(String method, Class<?> result) {
            return new ClassValue<>() {
                @Override
                protected MethodHandle computeValue(Class<?> type) {
                    try {
                        return MethodHandles.lookup().unreflect(type.getMethod(method));
                    } catch (ReflectiveOperationException error) {
                        throw new IllegalStateException(error);
                    }
                }
            };
        }
    }
}
